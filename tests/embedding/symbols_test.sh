#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The libraries share no symbol of a private dependency with a program, and each archive links into a shared object.
# The light libraries need nothing of the engine, and lack only what docs/start/packages.md says.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
archive=$CAISSON_BUILD_DIR/libcaisson.a light=$CAISSON_BUILD_DIR/libcaisson-client.a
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

for library in "$archive" "$light" "$CAISSON_BUILD_DIR/recipes/rocksdb/libcaisson-rocksdb.a"; do
  [[ $library != *rocksdb.a || -e $library ]] || continue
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

echo '== the archives destroy no static object'
none 'needed for static objects' < <(nm --undefined-only "$archive" "$light" | grep -E '__cxa_(thread_)?atexit|ios_base4InitC')

echo '== condition variables wait by the monotonic clock'
nm --undefined-only "$archive" | grep pthread_cond_clockwait >/dev/null

echo '== the C libraries need no private dependency'
none 'needed by a C library' < <(nm -D "$CAISSON_BUILD_DIR"/lib/libcaisson{,-client}-c.so.1 | grep -E 'asio|nlohmann|toml|spdlog|3fmt')

cache() { sed -n "s/^$1:[A-Z]*=//p" "$CAISSON_BUILD_DIR/CMakeCache.txt"; }
if [[ $(cache CAISSON_OWN_RUNTIME) == ON ]]; then
  echo '== the programs and shared libraries take only operator new and delete from the libstdc++ of the process'
  for binary in "$CAISSON_BUILD_DIR"/bin/caisson{,-bench} "$CAISSON_BUILD_DIR"/lib/libcaisson*.so; do
    nm -D --undefined-only "$binary" | awk '/@(GLIBCXX|CXXABI)_/ { print $2 }' >"$work/taken"
    grep -q '^_Znwm@' "$work/taken"
    none "needed by $binary" < <(grep -vE '^(_Z(n[wa]|d[la])|__cxa_pure_virtual@)' "$work/taken")
  done
fi

# ARCHIVE FLAG…
links_whole() {
  "$(cache CMAKE_CXX_COMPILER)" -shared -o "$work/plugin.so" -Wl,-S,--whole-archive "$1" -Wl,--no-whole-archive "${@:2}"
  none 'missing in the shared object' < <(nm -D --undefined-only "$work/plugin.so" | grep caisson)
}
echo '== the whole archive links into a shared object'
links_whole "$archive"

echo '== every member of the light archive links with the libraries of its pkg-config file'
read -ra flags < <(pkg-config --libs-only-l "$CAISSON_BUILD_DIR/caisson-client.pc" | sed 's/-lcaisson-client//')
# A sanitizer leaves its own symbols to the program.
[[ -n $(cache CAISSON_SANITIZE) ]] || flags+=('-Wl,-z,defs')
links_whole "$light" "${flags[@]}"

echo '== the light C library loads only OpenSSL, protobuf and the runtime of the language'
diff <(printf '%s\n' libcrypto libprotobuf libssl) <(readelf -d "$CAISSON_BUILD_DIR/lib/libcaisson-client-c.so.1" |
  sed -nE 's/.*NEEDED.*\[(.*)\.so.*/\1/p' | grep -vxE 'lib(c|m|gcc_s|stdc\+\+|[a-z]+san)|ld-linux.*' | sort)

echo '== the light archive has every public function, except those of a replica, a mirror or persistent memory'
public() {
  nm --defined-only --demangle "$1" | sed -n 's/^[0-9a-f]* T caisson:://p' |
    grep -E '^((recipes|monitoring)::)?([A-Z]|[a-z_]+(\[abi:cxx11\])?\()' | sort -u
}
diff <(printf '%s\n' Appender::claim Appender::submit CheckpointedState Claim Engine Mirror read_configuration \
  read_mirror_configuration recipes::EarlyAppender recipes::Store | sort) \
  <(comm -23 <(public "$archive") <(public "$light") |
    sed -E 's/^(CheckpointedState|Claim|Engine|Mirror|recipes::(EarlyAppender|Store))::.*/\1/; s/\(.*//' | sort -u)
exit $status
