#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The compiler cache gives the objects of tests to another checkout, but none whose precompiled header has changed
# (scripts/cmake/with-clang).
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset "${!CCACHE_@}"
export CCACHE_DIR=$work/cache
gcc_directory=$(dirname "$(g++ -print-libgcc-file-name)")

# CHECKOUT FUNCTION MACRO HITS: builds a program that exits with the sum of two numbers of its precompiled header.
expect() (
  mkdir -p "$work/$1" && cd "$work/$1"
  export CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1
  printf 'inline int function() { return %d; }\n#define MACRO %d\n' "$2" "$3" >numbers.hpp
  echo '#include "numbers.hpp"' >header.hxx
  echo 'int main() { return function() + MACRO; }' >main.cpp
  touch empty.cpp excused.txt
  sleep 1  # ccache keeps no record of a file that is as new as its call
  compile=("$CAISSON_SOURCE_DIR/scripts/cmake/with-clang" ccache clang++-22 "$gcc_directory" g++
    "--warning-suppression-mappings=$PWD/excused.txt" -include "$PWD/header.hxx")
  ccache --zero-stats >/dev/null
  "${compile[@]}" -x c++-header -o header.hxx.gch -c "$PWD/empty.cpp"
  "${compile[@]}" -o main.o -c "$PWD/main.cpp"
  g++ main.o -o main
  sum=0
  ./main || sum=$?
  hits=$(ccache --print-stats | awk '/^(direct|preprocessed)_cache_hit/ { n += $2 } END { print n }')
  if ((sum != $2 + $3 || hits != $4)); then
    echo "the checkout $1 should give $(($2 + $3)) with $4 hits of the cache, and gives $sum with $hits" >&2
    exit 1
  fi
)
expect first 1 10 0
expect second 1 10 1
expect second 2 10 0
expect second 2 20 0
expect first 2 20 1
