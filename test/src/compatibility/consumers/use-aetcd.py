"""Uses keys, a transaction, a watch, a lease and a lock through aetcd. Arguments: HOST:PORT USER PASSWORD."""
import asyncio
import sys

import aetcd


async def main(endpoint, username, password):
    host, port = endpoint.split(":")
    async with aetcd.Client(host, int(port), username=username, password=password) as client:
        await client.put(b"config", b"\x00old")
        assert not await client.replace(b"config", b"other", b"new")
        assert await client.replace(b"config", b"\x00old", b"new")
        assert (await client.get(b"config")).value == b"new"

        watch = await client.watch(b"presence")
        events = watch.__aiter__()
        lease = await client.lease(2)
        await client.put(b"presence", b"here", lease=lease.id)
        assert (await events.__anext__()).kind == aetcd.EventKind.PUT
        assert (await events.__anext__()).kind == aetcd.EventKind.DELETE
        await watch.cancel()

        async def increment():
            async with client.lock(b"counter", ttl=30):
                count = await client.get(b"count")
                await client.put(b"count", (count.value if count else b"") + b"+")

        await asyncio.gather(increment(), increment())
        assert (await client.get(b"count")).value == b"++"


asyncio.run(main(*sys.argv[1:]))
