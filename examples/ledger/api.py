"""The ledger as an HTTP service with a node inside. Start it on three machines, or here with three ports and ids:

    export MEMBERS=n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003
    NODE=n1 uvicorn --app-dir examples/ledger api:app --port 8001 --workers 2

    curl -X PUT 'localhost:8001/payments/p1?target=ada&amount=100'
    curl -X PUT 'localhost:8002/payments/p2?source=ada&target=bob&amount=10'
    curl localhost:8003/accounts/ada

After a 503, or without an answer, repeat the PUT at any server: a payment is made only once.
"""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from ledger import Ledger, NotCovered
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import JSONResponse
from starlette.routing import Route

from tfraft import CommandError, TfRaftError

NODE, MEMBERS = os.environ["NODE"], os.environ["MEMBERS"]
LISTEN = os.environ.get("LISTEN")  # If it differs from the address in MEMBERS, as behind a port mapping.


@asynccontextmanager
async def lifespan(app: Starlette) -> AsyncIterator[dict[str, Ledger]]:
    async with Ledger.node(NODE, MEMBERS, data=f"./{NODE}", listen=LISTEN) as ledger:
        yield {"ledger": ledger}


async def pay(request: Request) -> JSONResponse:
    """Transfer money; without a source, deposit it."""
    ledger: Ledger = request.state.ledger
    payment, given = ledger.once(request.path_params["id"]), request.query_params
    if "source" in given:
        return JSONResponse(await payment.transfer(given["source"], given["target"], int(given["amount"])))
    return JSONResponse(await payment.deposit(given["target"], int(given["amount"])))


async def balance(request: Request) -> JSONResponse:
    ledger: Ledger = request.state.ledger
    return JSONResponse(await ledger.balance(request.path_params["name"]))


def refuse(request: Request, error: Exception) -> JSONResponse:
    return JSONResponse(str(error), 409 if isinstance(error, NotCovered | CommandError) else 503)


app = Starlette(
    routes=[Route("/payments/{id}", pay, methods=["PUT"]), Route("/accounts/{name}", balance)],
    exception_handlers={NotCovered: refuse, TfRaftError: refuse},
    lifespan=lifespan,
)
