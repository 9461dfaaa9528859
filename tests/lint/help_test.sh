#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Each shell script that the manual names answers --help, and does not begin its work instead.
source "$(dirname "$0")/lint.bash"

# With no other programs than these, a script that ignores --help cannot get far.
programs=$(mktemp -d)
trap 'rm -rf "$programs" "$lint_samples"' EXIT
for program in bash cat dirname realpath sed; do ln -s "$(command -v "$program")" "$programs"; done

check() {
  local scripts script said
  scripts=$(files_with '^(scripts|tests|bench|python)/[^.]+$' '^#!/usr/bin/env bash')
  for script in $(files '\.md$' | xargs -d '\n' cat | grep -oFwf <(echo "$scripts") | sort -u); do
    said=$(PATH=$programs bash "$script" --help 2>/dev/null </dev/null) && [[ $said == *"${script##*/}"* ]] ||
      echo "$script: --help does not print its manual: source scripts/usage.bash"
  done
}

# LINE
tree() {
  sample README.md <<<'Run `scripts/job`.'
  sample scripts/usage.bash <"$CAISSON_SOURCE_DIR/scripts/usage.bash"
  printf '%s\n' '#!/usr/bin/env bash' '#' '# scripts/job: works.' 'set -e' "$1" 'echo working' | sample scripts/job
}

clean
tree 'source scripts/usage.bash'
passed
tree ':'
caught '^scripts/job: '
finish
