#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Two commands can listen on one port, and each keeps its exit code. A test of an adapter stays in its network.
set -euo pipefail
launcher=$CAISSON_BUILD_DIR/tests/own_network

# CTest starts the tests of a program through it. The list is made elsewhere, because ctest writes its log there.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
echo "subdirs(\"$CAISSON_BUILD_DIR/tests\")" >"$work/CTestTestfile.cmake"
ctest --test-dir "$work" --show-only=json-v1 -L '^links$' |
  jq -e '[.tests[].command[0] | endswith("/own_network")] | length > 0 and all' >/dev/null

"$launcher" || { echo 'skipped: this user gets no network namespace'; exit 77; }
# COMMAND…: runs it while the port is taken.
holding='import socket, subprocess, sys
with socket.create_server(("127.0.0.1", 7711)):
    sys.exit(subprocess.call(sys.argv[1:]))'
twice() { "$launcher" /usr/bin/python3 -c "$holding" "$@" "$launcher" /usr/bin/python3 -c "$holding" sh -c 'exit 42'; }

status=0
twice env || status=$?
((status == 42))
said=$(twice env CAISSON_TEST_VERBS=rxe0 2>&1) && exit 1
[[ $said == *'Address already in use'* ]]
