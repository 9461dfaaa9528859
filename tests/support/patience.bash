# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# COMMAND…: repeats it until it succeeds, and prints the output of that attempt. After a minute, which
# CAISSON_TEST_SLOWNESS multiplies, it fails as the command does.
patiently() {
  local end=$((SECONDS + 60 * ${CAISSON_TEST_SLOWNESS:-1})) said
  until said=$("$@" 2>/dev/null); do
    ((SECONDS < end)) || { "$@"; return; }
    sleep 0.2
  done
  [[ -z $said ]] || echo "$said"
}
