#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The libraries share no symbol of a private dependency with a program, and the archive links into a shared object.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
archive=$CAISSON_BUILD_DIR/libcaisson.a
status=0
# WHAT: fails if there are lines on the input.
none() {
  if head -5 | c++filt | grep .; then
    echo "these symbols are $1" >&2
    status=1
  fi
}
# In mangled form, the symbols of these namespaces: functions, data, and their tables, guards and thunks.
in_namespaces() { echo "^(DW\\.ref\\.)?_Z(T[VISTHWC]|GV|GR|T[hv][n0-9_]+)?Z*(N[KVRO]*)?($1)"; }

for library in "$archive" "$CAISSON_BUILD_DIR/recipes/rocksdb/libcaisson-rocksdb.a"; do
  [[ $library == "$archive" || -e $library ]] || continue
  echo "== $library"
  # A dependency that is added later fails here, too. RocksDB and tl::expected are part of the interface.
  nm --defined-only --extern-only "$library" | awk 'NF == 3 { print $3 }' | sort -u >"$work/defined"
  grep -q caisson "$work/defined"
  none 'defined, and may meet those of a program' < <(grep -vE \
    "caisson|$(in_namespaces 'S[tabsiod]|9__gnu_cxx|10__cxxabiv1|2tl|7rocksdb|n[wa]|d[la]|P|F|A[0-9]')|^(DW\\.ref\\.)?_[_a-z]" "$work/defined")
  none 'templates of the types of a private dependency' < <(grep -v caisson "$work/defined" |
    grep -E 'asio|nlohmann|toml|spdlog|3fmt|protobuf')
  nm --undefined-only "$library" | awk 'NF == 2 { print $2 }' | sort -u >"$work/undefined"
  none 'needed from a private dependency' < <(grep -v caisson "$work/undefined" | grep -E 'asio|nlohmann|toml|spdlog|3fmt')
done

echo '== the archive destroys no static object'
none 'needed for static objects' < <(nm --undefined-only "$archive" | grep -E '__cxa_(thread_)?atexit|ios_base4InitC')

echo '== the C library needs no private dependency'
none 'needed by the C library' < <(nm -D "$CAISSON_BUILD_DIR/lib/libcaisson-c.so.1" | grep -E 'asio|nlohmann|toml|spdlog|3fmt')

echo '== the whole archive links into a shared object'
compiler=$(sed -n 's/^CMAKE_CXX_COMPILER:[A-Z]*=//p' "$CAISSON_BUILD_DIR/CMakeCache.txt")
"$compiler" -shared -o "$work/plugin.so" -Wl,-S,--whole-archive "$archive" -Wl,--no-whole-archive
none 'missing in the shared object' < <(nm -D --undefined-only "$work/plugin.so" | grep caisson)
exit $status
