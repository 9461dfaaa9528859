# SPDX-License-Identifier: BSD-3-Clause
"""caisson for asyncio. Each call does what the call of the same name in `caisson` does.

    async with await caisson.aio.connect("client.toml") as client:
        log = await client.log("main")
        position = await log.append(b"hello")

Appends, subscriptions, events and long waits need no thread of their own. Other calls borrow one
from a bounded pool. All calls can be cancelled. An object belongs to the loop that has opened it.
"""
from .client import Client, connect
from .coordination import Coordinator, Lock, Session
from .feeds import Events, Subscription, Watch
from .log import Log
from .map import Map

__all__ = ["Client", "Coordinator", "Events", "Lock", "Log", "Map", "Session", "Subscription",
           "Watch", "connect"]
