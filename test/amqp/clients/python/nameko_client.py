"""Nameko with its defaults. It reads requests and replies on one channel, with a prefetch of 10 for each consumer."""

import eventlet

eventlet.monkey_patch()

import os

from nameko.containers import ServiceContainer
from nameko.events import EventDispatcher, event_handler
from nameko.rpc import RpcProxy, rpc
from nameko.standalone.rpc import ClusterRpcProxy

from suite import TIMEOUT, eventually, expect, step, unique, url

WORKERS = 10  # Nameko's default
BURST = 15
asked: list[int] = []
announced: list[int] = []


class Prices:
    name = unique("prices")

    @rpc
    def price(self, number: int) -> int:
        asked.append(number)
        eventually(lambda: len(asked) >= WORKERS, True)  # unanswered requests now fill the shop's prefetch
        return 2 * number


class Shop:
    name = unique("shop")
    prices = RpcProxy(Prices.name)
    dispatch = EventDispatcher()

    @rpc
    def order(self, number: int) -> int:
        self.dispatch("ordered", number)
        return self.prices.price(number)


class Ledger:
    name = unique("ledger")

    @event_handler(Shop.name, "ordered")
    def note(self, number: int) -> None:
        announced.append(number)


with step("nameko: a service that calls a service answers a burst"):
    for node, service in enumerate([Ledger, Prices, Shop]):
        ServiceContainer(service, {"AMQP_URI": url(node)}).start()
    shop = ClusterRpcProxy({"AMQP_URI": url(0)}, timeout=TIMEOUT).start()[Shop.name]
    calls = [shop.order.call_async(number) for number in range(BURST)]
    expect([call.result() for call in calls], list(range(0, 2 * BURST, 2)))
with step("nameko: events"):
    eventually(lambda: sorted(announced), list(range(BURST)))
os._exit(0)  # to stop the containers takes seconds
