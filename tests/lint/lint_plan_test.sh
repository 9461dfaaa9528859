#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/lint-plan gives clang-tidy each new source of a change, the changed lines of old files, and in turns the rest.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
unset "${!GIT_@}"
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
git init -q .
commit() { git add -A && git -c user.name=test -c user.email=test@example.org commit -qm change; }
add() { for name in "$@"; do seq -f "$name %g" 20 >"$name"; done; }
plan() { "$CAISSON_SOURCE_DIR/scripts/lint-plan" --since "$since" "$@"; }

add {edited,moved,shortened,untouched,reader}.cpp {inner,outer}.hpp
echo '#include "inner.hpp"' >>outer.hpp
echo '#include "outer.hpp"' >>reader.cpp
commit
since=$(git rev-parse HEAD)
add new-{01..14}.cpp
commit
CAISSON_BASE=$(git rev-parse HEAD)
export CAISSON_BASE
diff /dev/null <(plan)

sed -i '3,4s/$/ changed/' edited.cpp
sed -i '7s/$/ changed/' inner.hpp
sed -i 5d shortened.cpp new-01.cpp
git mv moved.cpp elsewhere.cpp
git rm -q new-02.cpp
commit
add untracked.cpp
changed=$(printf '%s\t%s\n' edited.cpp '[{"name":"edited.cpp","lines":[[3,4]]}]' new-01.cpp '' \
  reader.cpp '[{"name":"inner.hpp","lines":[[7,7]]}]' untracked.cpp '')
diff - <(plan) <<<"$changed"

# The twelve other new sources make three shares.
all=$(sort - <(printf 'new-%s.cpp\t\n' {03..14}) <<<"$changed")
for turn in 100 101 102; do [[ $(plan --turn "$turn" | wc -l) -eq 8 ]]; done
diff - <(for turn in 100 101 102; do plan --turn "$turn"; done | sort -u) <<<"$all"
diff - <(plan --clean | sort) <<<"$all"

# To include a moved header by its new path is no change. A further header is one, and so is any other line.
add {first,second}.hpp
for name in new-0{3,4,5}.cpp; do printf '#include "%s"\n' first.hpp second.hpp >>"$name"; done
commit
CAISSON_BASE=$(git rev-parse HEAD)
mkdir third
git mv first.hpp third
sed -i -e '/first.hpp/d' -e '$a#include "third/first.hpp"' new-0{3,4,5}.cpp
echo '#include "inner.hpp"' >>new-04.cpp
sed -i '3s/$/ changed/' new-05.cpp
diff <(printf '%s\t\n' new-0{4,5}.cpp) <(plan)

# Nor is a new namespace, with the line breaks that follow from it. Another name, qualifier, text or order is one.
for name in new-{06..10}.cpp; do printf '%s\n' 'namespace a::b {' 'f(b::Name, x::y, "t t");' '}  // namespace a::b' >>"$name"; done
commit
CAISSON_BASE=$(git rev-parse HEAD)
sed -i -e 's/a::b/a::c/' -e 's/f(b::Name, /b::f(Name,\n     /' new-{06..10}.cpp
sed -i 's/Name/Other/' new-07.cpp
sed -i 's/x::y/z::y/' new-08.cpp
sed -i 's/t t/tt/' new-09.cpp
sed -i -e '2{h;d}' -e '6G' new-10.cpp
diff <(printf '%s\t\n' new-{07..10}.cpp) <(plan)

said=$(CAISSON_BASE=0123456789abcdef plan 2>&1) && exit 1
[[ $said == *'lacks the base 0123456789abcdef'* ]]
