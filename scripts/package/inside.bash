# SPDX-License-Identifier: BSD-3-Clause
# Sourced by the parts of scripts/package/test that run inside the bare Debian 12.
[[ $$ -eq 1 ]] || { echo 'run scripts/package/test instead' >&2; exit 2; }
cd /tmp || exit
quietly() { "$@" >/log 2>&1 || { tail -n 40 /log >&2; return 1; }; }
add() {
  DEBIAN_FRONTEND=noninteractive quietly apt-get -y --no-install-recommends -o Acquire::Retries=3 \
    -o Dpkg::Options::=--force-unsafe-io install "$@"
}
# From here on, GCC 16 and CMake 4.4 build the examples. The programs of the packages keep Debian's libstdc++.
use_toolchain() {
  export PATH=/usr/local/bin:$PATH LDFLAGS
  LDFLAGS=-Wl,-rpath,$(</gcc-runtime)
}
# WORDS COMMAND…: the command fails, and says these words, on one line or several.
refused() {
  if "${@:2}" >/log 2>&1 || [[ $(tr -s ' \n' ' ' </log) != *"$1"* ]]; then
    echo "${*:2} should fail with '$1': $(tail -n 40 /log)" >&2
    return 1
  fi
}
# COMMAND…: an example that appends three entries, and prints them.
says_three() { [[ $("$@" | cut -d ' ' -f 2 | xargs) == 'one two three' ]]; }
# DIRECTORY CMAKE-ARGUMENT…: builds examples/fetched with the last commit.
fetch_into() {
  quietly cmake -S /source/examples/fetched -B "$@" -DCAISSON_URL=file:///caisson.git -DCAISSON_TAG="$(git -C /caisson.git rev-parse HEAD)"
  quietly cmake --build "$1" -j "$(nproc)"
}
