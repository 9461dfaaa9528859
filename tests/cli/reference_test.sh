#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# docs/reference/cli.md has a block for each command, which says what the command's --help says.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$CAISSON_SOURCE_DIR"

# TEXT OPTION…: the check fails with these options, and says this.
fails() {
  local status=0
  scripts/reference --check "${@:2}" 2>"$work/said" || status=$?
  if [[ $status -ne 1 ]] || ! grep -qF -- "$1" "$work/said"; then
    echo "expected exit code 1 and '$1'; got $status and: $(cat "$work/said")" >&2
    exit 1
  fi
}

echo '== the page is up to date'
scripts/reference --check

# The rest uses a small program, whose help is in files.
cat >"$work/program" <<'E'
#!/bin/sh
cat "$(dirname "$0")/$1.txt"
E
chmod +x "$work/program"
small=(--program "$work/program" --page "$work/page")
cat >"$work/--help.txt" <<'E'
Subcommands:
  copy, cp                    copy files
  bench                       measure this machine
E
cat >"$work/2.1" <<'E'
copy files
Usage: caisson copy [OPTIONS] files...

Positionals:
  files TEXT ... REQUIRED     which ones; '*' is all

Options:
  -h,--help                   Print this help message and exit
  --timeout SECONDS=60        how long to wait
  --mode TEXT:{fast,safe}=safe
                              how to copy
  --tries UINT:INT in [1 - 9]=3 Excludes: --to
                              how often
  --sync,--no-sync{false} Excludes: --to
                              flush them
  --to [LOG=]DIR ... Needs: --mode Excludes: --tries --sync
                              where

Examples:
  caisson copy a b     two files
E
sed -E 's/^(  --timeout SECONDS)=60   /\1 [60] /; s/=(safe|3)/ [\1] /; s/\{false\}/& [0] /; s/--tries --sync/--sync --tries/' \
  "$work/2.1" >"$work/2.4"
cat >"$work/expected" <<'E'
Before.
<!-- generated: copy -->
Copy files.

```
caisson copy [--timeout 60] [OPTION…] FILES…
```

| option | default | meaning |
| --- | --- | --- |
| `FILES…` | | which ones; '\*' is all |
| `--mode fast\|safe` | `safe` | how to copy |
| `--tries N` | `3` | how often (1 to 9) |
| `--sync`, `--no-sync` | | flush them |
| `--to [LOG=]DIR…` | | where. Needs `--mode`. Not with `--sync`, `--tries` |

Example: `caisson copy a b`
<!-- end -->
After.
E

echo '== the layouts of CLI11 2.1 and 2.4 give the same block'
for layout in 2.1 2.4; do
  cp "$work/$layout" "$work/copy.txt"
  printf '%s\n' Before. '<!-- generated: copy -->' '<!-- end -->' After. >"$work/page"
  scripts/reference "${small[@]}"
  diff "$work/expected" "$work/page"
done

echo '== the check finds a stale block and leaves it; without --check the script repairs it'
sed 's/--timeout 60/--timeout 999/' "$work/expected" >"$work/page"
fails 'is stale' "${small[@]}"
grep -qF '[--timeout 999]' "$work/page"
scripts/reference "${small[@]}"
cmp "$work/expected" "$work/page"

# TEXT PAGE-EDIT HELP-EDIT: the check fails after these edits by sed.
fails_after() {
  sed "$2" "$work/expected" >"$work/page"
  sed "$3" "$work/2.1" >"$work/copy.txt"
  fails "$1" "${small[@]}"
}

echo '== each command needs one block, and each block a command and an end'
fails_after 'has no block' '/^<!--/d' ''
fails_after 'has several blocks' '1i <!-- generated: copy -->\n<!-- end -->' ''
fails_after 'is no command' '1i <!-- generated: move -->\n<!-- end -->' ''
fails_after 'has no partner' '1i <!-- generated: copy -->' ''

echo '== a changed help fails the check, and so does one that the script cannot read'
fails_after 'is stale' '' 's/=safe/=fast/'
fails_after 'cannot read this line' '' 's/=safe/ x 2/'
fails_after 'no example' '' '/^Examples/d'
fails 'build caisson' --program "$work/missing"
