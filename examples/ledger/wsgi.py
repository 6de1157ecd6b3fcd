"""The ledger without asyncio, as Flask or Django would use it. Works with and without --preload:

NODE=n1 MEMBERS=n1=127.0.0.1:7001 gunicorn --pythonpath examples/ledger --workers 4 wsgi:app

curl -X PUT 'localhost:8000/payments/p1?target=ada&amount=100'
"""

import os
from urllib.parse import parse_qsl
from wsgiref.types import StartResponse, WSGIEnvironment

from ledger import Ledger

NODE, MEMBERS = os.environ["NODE"], os.environ["MEMBERS"]

ledger = Ledger.node(NODE, MEMBERS, data=f"./{NODE}").start()


def deposit(payment_id: str, account: str, amount: int) -> int:
    return ledger.once(payment_id).deposit.blocking(account, amount)


def app(environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    """Deposit money, and answer with the new balance."""
    given = dict(parse_qsl(environ["QUERY_STRING"]))
    balance = deposit(environ["PATH_INFO"].removeprefix("/payments/"), given["target"], int(given["amount"]))
    start_response("200 OK", [("Content-Type", "application/json")])
    return [b"%d" % balance]
