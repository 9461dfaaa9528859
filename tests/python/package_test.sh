#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Builds the wheel without a network, and installs it into a new virtual environment outside of the checkout. There it
# runs the examples and the tests of this folder (R67).
set -euo pipefail
if grep -q '^CAISSON_SANITIZE:STRING=.' "$CAISSON_BUILD_DIR/CMakeCache.txt"; then
  echo 'skipped: Python without a sanitizer cannot load this library'
  exit 77
fi
here=$CAISSON_SOURCE_DIR/tests/python
work=$(mktemp -d)
trap '"$CAISSON_PROGRAM" cluster stop --dir "$work/D" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT
cd "$work"
unset LD_LIBRARY_PATH PYTHONPATH

echo '== the wheel'
wheel=$(CFLAGS=-Werror "$CAISSON_SOURCE_DIR/python/build" --wheel dist --build "$CAISSON_BUILD_DIR")
[[ $wheel == *-cp311-abi3-linux_x86_64.whl ]]
/usr/bin/python3 -m venv --without-pip venv
/usr/bin/python3 -m pip --isolated --quiet --python venv/bin/python install --no-index "$wheel"
packages=$(echo "$work"/venv/lib/python3*/site-packages)
ls "$packages"/caisson/{py.typed,_native.pyi} >/dev/null
ldd "$packages"/caisson/_native.abi3.so | grep -F "$packages/caisson/libcaisson-client-c.so.1"

echo "== the first example"
cp "$CAISSON_SOURCE_DIR/examples/hello.py" .
read -ra logs < <(sed -n 's/^# Needs the logs: //p' hello.py)
"$CAISSON_PROGRAM" cluster start --dir D --ring-bytes 4MiB --logs "${logs[@]}" >/dev/null
venv/bin/python hello.py D/client.toml >printed
diff <(sed -E 's/=[0-9]+/=N/g' printed) <(printf '%s\n' "b'hello'" "b'green' Token(term=N, position=N)")

echo '== the example, before and after a failover'
order() { venv/bin/python "$CAISSON_SOURCE_DIR/examples/orders.py" D/client.toml 'one tea' 'zwei Tees für uns'; }
order >first
"$CAISSON_PROGRAM" cluster kill --dir D --replica leader --log main >/dev/null
order | diff first -
diff <(sed -nE 's/^[0-9]+ //p' first) <(printf '%s\n' hello 'one tea' 'zwei Tees für uns')
"$CAISSON_PROGRAM" cluster stop --dir D >/dev/null

echo '== pytest'
# NAME ARGUMENT…
pytest() {
  PYTHONPATH=$packages /usr/bin/python3 -B -m pytest -q -p no:cacheprovider --basetemp "$work/$1" -o faulthandler_timeout=100 \
    -W error::pytest.PytestUnhandledThreadExceptionWarning -W error::pytest.PytestUnraisableExceptionWarning "${@:2}"
}
# Most tests wait, so two halves run at once. Both print as they go, so that a test that hangs shows its stack.
status=0
half=("$here"/{faults,coordination,gevent}_test.py)
pytest one "${half[@]}" &
pytest other "$here" "${half[@]/#/--ignore=}" || status=1
wait $! || status=1
exit $status
