#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The program that runs the nodes, and the installed archive, hold no code of benchmarks or tests, and no malloc().
set -euo pipefail
cd "$CAISSON_BUILD_DIR"
faults=0

defines() { [[ $(nm -C --defined-only "$1" | grep -cE -- "$2") -gt 0 ]]; }

# SYMBOLS OWNER: OWNER defines such a symbol, which proves that the search works, and the product defines none.
only_in() {
  local file
  if ! defines "$2" "$1"; then
    echo "$2 defines nothing like /$1/, or nm cannot tell" >&2
    faults=$((faults + 1))
  fi
  for file in bin/caisson libcaisson.a; do
    if defines "$file" "$1"; then
      echo "$file defines /$1/, which belongs only in $2" >&2
      faults=$((faults + 1))
    fi
  done
}

only_in 'caisson::bench::' bin/caisson-bench
only_in '::(BareLoop|RevocationTrial)::' bin/caisson-bench
only_in '::ShadowRegion::' tests/simulator/libcaisson_shadow_region.a
# A sanitizer brings its own allocator into every program.
if grep -q '^CAISSON_SANITIZE:[A-Z]*=$' CMakeCache.txt; then
  only_in ' [TW] (malloc|calloc|realloc|memalign|aligned_alloc|posix_memalign)$' bin/caisson-bench
fi
exit $((faults > 0))
