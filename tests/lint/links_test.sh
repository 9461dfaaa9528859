#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Links between the documents lead to a file, and to a heading that it has. So do the pages that other files name.
source "$(dirname "$0")/lint.bash"

# Prints "path#anchor" for each heading outside of a block of code.
headings() {
  # shellcheck disable=SC2016
  files '\.md$' | xargs -r -d '\n' awk '
    FNR == 1 { in_code = 0; delete seen }
    /^ *```/ { in_code = !in_code }
    !in_code && sub(/^#+ /, "") {
      anchor = tolower($0); gsub(/[^a-z0-9 _-]/, "", anchor); gsub(/ /, "-", anchor)
      print FILENAME "#" anchor (seen[anchor] ? "-" seen[anchor] : ""); ++seen[anchor] }'
}

# Prints "path target" for each link, and for each page of the manual that another file names from the root.
links() {
  local path target
  files '\.md$' | xargs -r -d '\n' grep -HoE '\]\([^): ]+\)' | sed -E 's/:\]\((.*)\)$/ \1/' | while read -r path target; do
    if [[ $target == \#* ]]; then echo "$path $path$target"; else echo "$path ${path%"${path##*/}"}$target"; fi
  done | sed -E 's| \./| |; :up; s|([ /])[^ /.]+/\.\./|\1|; t up'
  files '.' | grep -vE '\.md$|^tests/(lint|released/[0-9a-f]{7})/' |
    xargs -r -d '\n' grep -IHoE '\bdocs/[a-z]+/[a-z-]+\.md(#[a-z0-9_-]+)?' | tr ':' ' '
}

check() {
  local path target
  local -A is_heading=()
  while read -r target; do is_heading[$target]=1; done < <(headings)
  while read -r path target; do
    if [[ ! -e ${target%%#*} ]]; then
      echo "$path: links to $target, which is not there"
    elif [[ $target == *.md#* && ! -v is_heading[$target] ]]; then
      echo "$path: links to $target, which is no heading"
    fi
  done < <(links)
}

clean
sample docs/a.md <<<'See [format](format.md#ring).'
caught '^docs/a.md: links to docs/format.md#ring, which is not there'
sample docs/a.md <<<'See [format](format.md#ring).'
sample docs/format.md <<<$'# Rings\n```sh\n# ring\n```'
caught '^docs/a.md: links to docs/format.md#ring, which is no heading'
sample core/a.cpp <<<'// See docs/use/gone.md.'
caught '^core/a.cpp: links to docs/use/gone.md'
sample docs/use/a.md <<<$'## The `top`\nSee [licence](../../LICENSE), [above](#the-top), [site](https://example.org/x.md).'
sample core/a.cpp <<<'// See docs/use/a.md#the-top.'
sample LICENSE <<<'free'
passed
finish
