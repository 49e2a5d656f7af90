"""A relay to a PostgreSQL server whose sessions all seem to have one process number. It needs logins without TLS.

renumbering_relay.py ADDRESS PORT SERVER_ADDRESS SERVER_PORT NUMBER
"""

import asyncio
import contextlib
import struct
import sys

BACKEND_KEY = b"K"


async def pass_requests(client, server):
    while data := await client.read(1 << 16):
        server.write(data)
    server.close()


async def pass_answers(server, client, number):
    while True:
        kind, length = struct.unpack("!cI", head := await server.readexactly(5))
        body = await server.readexactly(length - 4)
        client.write(head + (struct.pack("!I", number) + body[4:] if kind == BACKEND_KEY else body))


async def serve(address, port, server_address, server_port, number):
    async def relay(from_client, to_client):
        with contextlib.closing(to_client), contextlib.suppress(OSError, asyncio.IncompleteReadError):
            from_server, to_server = await asyncio.open_connection(server_address, server_port)
            await asyncio.gather(pass_requests(from_client, to_server), pass_answers(from_server, to_client, int(number)))

    listener = await asyncio.start_server(relay, address, port)
    print("listening", flush=True)
    await listener.serve_forever()


if __name__ == "__main__":
    asyncio.run(serve(*sys.argv[1:6]))
