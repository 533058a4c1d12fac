"""A Dynamo worker that responds with its name, or the router, which prints the responses of all workers. Argument: NAME or router."""
import asyncio
import sys

from dynamo.runtime import dynamo_worker

name = sys.argv[1]


async def respond(_request):
    yield name


async def ask_workers(client):
    names = []
    for instance in client.instance_ids():
        async for response in await client.direct("request", instance):
            names.append(response.data())
    return sorted(names)


@dynamo_worker()
async def main(runtime):
    endpoint = runtime.endpoint("suite.backend.respond")
    if name != "router":
        return await endpoint.serve_endpoint(respond)

    client = await endpoint.client()
    for _ in range(600):
        try:
            print("workers:", *await ask_workers(client), flush=True)
        except Exception as error:  # A dead worker is listed until its lease expires.
            print("failed:", error, flush=True)
        await asyncio.sleep(0.5)


asyncio.run(main())
