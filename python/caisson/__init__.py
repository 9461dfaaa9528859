# SPDX-License-Identifier: BSD-3-Clause
"""The client of caisson, a replicated, durable, totally ordered log.

    with caisson.connect("client.toml") as client:
        log = client.log("main")
        position = log.append(b"hello")

Threads may share every object, and Ctrl-C ends every wait. Times are seconds. Payloads and values
are bytes; keys and names may also be str, which stands for its UTF-8. After fork(), only the parent
may use an object. caisson.aio has the same calls for asyncio.
"""
from . import _native
from .catalogue import Changed, LogListing
from .client import Client, connect
from .coordination import Coordinator, Lock, Session
from .errors import (Busy, Closed, Code, Denied, Error, Held, Invalid, LeaseLost, NameReused,
                     NoQuorum, NoSpace, NotFound, NotYet, SetBack, TimedOut, TooLarge, Trimmed,
                     Unsupported)
from .feeds import Events, Subscription, Watch
from .log import Log
from .map import Map, Transaction
from .values import (Change, ClientState, Connection, Durability, Entry, Event, EventKind, Leader,
                     Marks, Outcome, Token, Value)

__version__ = _native.version()
__all__ = [
    "Busy", "Change", "Changed", "Client", "ClientState", "Closed", "Code", "Connection",
    "Coordinator", "Denied", "Durability", "Entry", "Error", "Event", "EventKind", "Events", "Held",
    "Invalid", "Leader", "LeaseLost", "Lock", "Log", "LogListing", "Map", "Marks", "NameReused",
    "NoQuorum", "NoSpace", "NotFound", "NotYet", "Outcome", "Session", "SetBack", "Subscription",
    "TimedOut", "Token", "TooLarge", "Transaction", "Trimmed", "Unsupported", "Value", "Watch",
    "connect",
]
