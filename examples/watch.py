"""Follow the changes of keys, keep a copy of them, and continue after a break."""

import asyncio

import tfraft


def use(address: str) -> None:
    with tfraft.connect(address, decode_responses=True) as client:
        client.set("flags:search", "on")

        flags: dict[str, str] = {}
        with client.watch("flags:*", initial=True) as changes:
            client.set("flags:sale", "on", px=100)
            for change in changes:
                change.apply_to(flags)
                print(change.kind, change.key, flags)
                if change.kind == "expired":
                    break
        cursor = changes.cursor

        client.mset({"flags:search": "off", "flags:chat": "on"})

        with client.watch("flags:*", since=cursor) as changes:
            group = next(changes.groups())
            print("meanwhile:", [(change.key, change.value) for change in group])


async def main() -> None:
    async with tfraft.TcpCluster(3) as cluster:
        await asyncio.to_thread(use, cluster.members[0].address)


if __name__ == "__main__":
    asyncio.run(main())
