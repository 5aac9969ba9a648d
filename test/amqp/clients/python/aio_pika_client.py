"""aio-pika, with its robust connection."""

import asyncio
import itertools
import traceback

from aio_pika import DeliveryMode, Message, connect_robust
from aio_pika.abc import AbstractIncomingMessage
from aio_pika.exceptions import PublishError
from aio_pika.patterns import RPC

from suite import ARGUMENT, TIMEOUT, expect, report, step, unique, url


async def check() -> None:
    async with await connect_robust(url(0)) as one, await connect_robust(url(1)) as other:
        exchange = (await one.channel(on_return_raises=True)).default_exchange
        with step("aio-pika: concurrent confirms, and a queue iterator"):
            queue = await (await other.channel()).declare_queue(unique("aio"), auto_delete=True)
            await asyncio.gather(*(exchange.publish(Message(b"", headers={"n": n}), queue.name) for n in range(100)))
            numbers = []
            async with queue.iterator() as messages:
                while len(numbers) < 100:
                    message = await anext(messages)
                    async with message.process():
                        numbers.append(message.headers["n"])
            expect(sorted(numbers), list(range(100)))

        with step("aio-pika: an unroutable message raises"):
            [result] = await asyncio.gather(exchange.publish(Message(b""), unique("none")), return_exceptions=True)
            expect(type(result), PublishError)

        with step("aio-pika: patterns.RPC"):

            async def square(n: int) -> int:
                return n * n

            server, client = await RPC.create(await one.channel()), await RPC.create(await other.channel())
            method = unique("square")
            await server.register(method, square, auto_delete=True)
            expect(await client.call(method, {"n": 7}), 49)


async def load() -> None:
    async def handle(message: AbstractIncomingMessage) -> None:
        async with message.process():
            report(f"received {message.body.decode()}")

    name = "load-aio-pika"
    connection = await connect_robust(f"{url(0)}?reconnect_interval=1")
    channel = await connection.channel()
    await channel.set_qos(prefetch_count=10)
    temporary = await channel.declare_queue(exclusive=True)
    await temporary.bind("amq.direct", name)
    queue = await channel.declare_queue(name, durable=True, arguments={"x-queue-type": "quorum"})
    await queue.consume(handle)
    exchange = await channel.declare_exchange(name, "fanout", durable=True)
    for number in itertools.count():
        message = Message(str(number).encode(), delivery_mode=DeliveryMode.PERSISTENT)
        [result] = await asyncio.gather(exchange.publish(message, ""), return_exceptions=True)
        if isinstance(result, BaseException):
            traceback.print_exception(result, limit=0)
        else:
            report(f"confirmed {number}")
        await asyncio.sleep(0.02)


asyncio.run(load() if ARGUMENT == "load" else asyncio.wait_for(check(), TIMEOUT))
