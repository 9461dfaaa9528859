#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""orders.py CLIENT.toml ORDER...

Appends each order to the log "main", under its own text as its name, so that a second run appends
nothing. Then follows the log, and prints its entries until it has been quiet for a second.
It needs the Python package caisson.
"""
import os
import sys

import caisson


def main(configuration: bytes, *orders: bytes) -> None:
    with caisson.connect(configuration) as client:
        log = client.log("main")
        for order in orders:
            print(f"appended at {log.append(order, name=order, timeout=30)}")
        with log.follow() as entries:
            while entry := entries.poll(timeout=1):
                print(entry.position, entry.payload.decode(errors="replace"), flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    try:
        main(*map(os.fsencode, sys.argv[1:]))
    except caisson.Error as error:
        sys.exit(str(error))
