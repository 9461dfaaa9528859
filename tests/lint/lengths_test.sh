#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# One idea per file: headers stay near 300 lines, everything else near 600. Lines that hold only a comment do not
# count, so that no limit is met by leaving an explanation out.
source "$(dirname "$0")/lint.bash"
header_lines_max=330
source_lines_max=660

# Prints "lines path" for each file. C, C++ and protobuf begin a comment with // or /*, and all other files with #.
count_lines() {
  # shellcheck disable=SC2016
  xargs -r -d '\n' awk '
    FNR == 1 { like_c = FILENAME ~ /\.(cpp|hpp|h|cc|c|proto)$/; in_block = 0 }
    like_c && /^[ \t]*\/\*/ { in_block = 1 }
    in_block { if (!sub(/.*\*\//, "")) next; in_block = 0; if (!NF) next }
    !(like_c ? $1 ~ /^\/\// : $1 ~ /^#/) { ++lines[FILENAME] }
    END { for (path in lines) print lines[path], path }'
}

check() {
  local path lines most
  while read -r lines path; do
    case $path in
      *_impl.hpp) most=$source_lines_max ;;  # a template's definitions
      *.hpp | *.h) most=$header_lines_max ;;
      *) most=$source_lines_max ;;
    esac
    if [[ $lines -gt $most ]]; then echo "$path: $lines lines without comments, at most $most: split it"; fi
  done < <(files '(\.(cpp|hpp|h|cc|c|sh|bash|cmake|proto)|CMakeLists\.txt|^scripts/[^.]+|^\.ci/run)$' | count_lines)
}

clean
seq 331 | sample core/log/a.hpp
caught '^core/log/a.hpp: 331 lines'
seq 661 | sample tests/log/a_test.cpp
caught '^tests/log/a_test.cpp: 661 lines'
seq 661 | sample scripts/long
caught '^scripts/long: '
seq -f '#include <%g>' 331 | sample core/log/a.hpp
caught '^core/log/a.hpp: 331 lines'
{ seq -f 'int a%g;  // why' 330 && echo '/* why */ int b;'; } | sample core/log/a.hpp
caught '^core/log/a.hpp: 331 lines'
{ seq -f '  // %g' 50 && seq 330; } | sample core/log/a.hpp
{ printf '/* why\n * and how\n */\n' && seq 330; } | sample include/caisson/a.h
seq 660 | sample core/log/a.cpp
{ seq -f '  # %g' 50 && seq 660; } | sample scripts/long
passed
finish
