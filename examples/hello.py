#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""hello.py CLIENT.toml

Appends an entry and reads it back. Then writes to a map while it holds a lock. To try it:

    caisson cluster start --dir py --logs main,settings,locks && python3 hello.py py/client.toml
"""
# Needs the logs: main,settings,locks
import sys
import caisson

with caisson.connect(sys.argv[1]) as client:
    log = client.log("main")
    position = log.append(b"hello")  # once, also if the leader dies
    print(next(log.follow(position)).payload)

    settings = client.log("settings").map()
    with client.log("locks").coordinator().session() as session, session.lock("report") as lock:
        settings.put("colour", b"green")
        print(settings.get("colour"), lock.token)
