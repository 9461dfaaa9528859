#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""orders.py CLIENT.toml ORDER...

Appends each order to the log "main", under its own text as its name, so that a second run appends
nothing. Then follows the log, and prints its entries until it has been quiet for a second.
"""
import os
import sys
from ctypes import (CDLL, POINTER, Structure, byref, c_char_p, c_int32, c_size_t, c_uint64, c_void_p, cast, sizeof,
                    string_at)

TIMED_OUT = 6
SECOND = 1_000_000_000


class Bytes(Structure):
    _fields_ = [("data", c_void_p), ("size", c_size_t)]


class AppendOptions(Structure):
    _fields_ = [("size", c_uint64), ("durability", c_uint64), ("timeout_ns", c_uint64), ("view", c_uint64),
                ("name", Bytes)]


class Completion(Structure):
    _fields_ = [("tag", c_uint64), ("position", c_uint64), ("term", c_uint64), ("code", c_int32)]


class Entry(Structure):
    _fields_ = [("position", c_uint64), ("term", c_uint64), ("identity", c_uint64 * 3), ("payload", Bytes)]


lib = CDLL("libcaisson-c.so.1")
lib.caisson_message.restype = lib.caisson_code_name.restype = c_char_p
lib.caisson_append.argtypes = [c_void_p, c_char_p, c_size_t, POINTER(AppendOptions), POINTER(Completion)]
lib.caisson_log_subscribe.argtypes = [c_void_p, c_uint64, c_void_p, c_void_p]
lib.caisson_subscription_next.argtypes = [c_void_p, POINTER(Entry), c_uint64]


def check(code):
    if code != 0:
        sys.exit(f"{lib.caisson_code_name(code).decode()}: {lib.caisson_message().decode(errors='replace')}")


def make(function, *arguments):
    handle = c_void_p()
    check(function(*arguments, byref(handle)))
    return handle


def main(configuration, *orders):
    client = make(lib.caisson_client_connect, configuration)
    log = make(lib.caisson_client_open_log, client, b"main")

    appender = make(lib.caisson_log_appender, log, None)
    for order in orders:
        name = Bytes(cast(order, c_void_p), len(order))
        options = AppendOptions(size=sizeof(AppendOptions), timeout_ns=30 * SECOND, name=name)
        done = Completion()
        check(lib.caisson_append(appender, order, len(order), options, done))
        print(f"appended at {done.position}")
    lib.caisson_appender_free(appender)

    entries = make(lib.caisson_log_subscribe, log, 0, None)
    entry = Entry()
    while (code := lib.caisson_subscription_next(entries, entry, SECOND)) != TIMED_OUT:
        check(code)
        print(entry.position, string_at(entry.payload.data, entry.payload.size).decode(errors="replace"), flush=True)
    lib.caisson_subscription_free(entries)
    lib.caisson_client_free(client)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(*map(os.fsencode, sys.argv[1:]))
