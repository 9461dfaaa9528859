#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The operator's campaign plays each section of the runbook that has commands, and uses the same commands and flags.
# tests/operations/README.md lists the exceptions.
source "$(dirname "$0")/lint.bash"

# Prints "anchor word" for each verb and flag of a caisson command, and "anchor" for any other command. The judge of
# the campaign runs `caisson status` in every step, and each command has its cluster and its log.
commands() {
  # shellcheck disable=SC2016
  awk '
    function note(command,    count, words, i, in_verb) {
      if (!match(command, /(^| )caisson [a-z][^|<>]*/)) { print anchor; return }
      count = split(substr(command, RSTART, RLENGTH), words)
      if (words[2] == "status") return
      in_verb = 1
      for (i = 2; i <= count; ++i) {
        if (words[i] !~ /^[a-z][a-z-]*$/) in_verb = 0
        if (in_verb || (words[i] ~ /^--/ && words[i] !~ /^--(config|log)$/)) print anchor, words[i]
      }
    }
    /^ *```/ { in_code = !in_code; next }
    in_code { note($0); next }
    sub(/^#+ /, "") { anchor = tolower($0); gsub(/[^a-z0-9 _-]/, "", anchor); gsub(/ /, "-", anchor); next }
    anchor !~ /^(before-you-begin|members)$/ {
      count = split($0, spans, "`")
      for (at = 2; at <= count; at += 2) if (spans[at] ~ /^(caisson|systemctl) /) note(spans[at])
    }' docs/operate/runbook.md | sort -u
}

# ANCHOR: the functions that play this section.
players() {
  awk -v mark="# Plays docs/operate/runbook.md#$1" '
    { indent = match($0, /[^ ]/) }
    FNR == 1 || (indent && indent <= depth) { marked = depth = 0 }
    substr($0, indent) == mark { marked = 1 }
    marked && !depth && $1 == "def" { depth = indent }
    depth' tests/operations/*.py
}

check() {
  local anchor word code row
  commands | while read -r anchor word; do
    code=$(players "$anchor")
    row=$(sed -n "s/^| \[[^|]*runbook\.md#$anchor) | \([^|]*\) | [^ |].*/\1/p" tests/operations/README.md)
    if [[ -z $code && -z $row ]]; then
      echo "docs/operate/runbook.md#$anchor: nothing plays it: mark the function that does, or list it in tests/operations/README.md"
    elif [[ -n $code && -n $word && $code != *"\"$word\""* && $row != *[\`\ ]"$word"[\`\ ]* ]]; then
      echo "docs/operate/runbook.md#$anchor: the campaign does not use $word there: use it, or list it in tests/operations/README.md"
    fi
  done | uniq
}

# COMMAND ROW: the section "Trim" is played, and "Other" has no commands.
tree() {
  sample docs/operate/runbook.md <<<$'## Trim\n```sh\ncaisson trim --config c --through 5\n```\n'"$1"$'\n## Other\nWait.'
  sample tests/operations/README.md <<<"$2"
  sample tests/operations/chores.py <<'END'
# Plays docs/operate/runbook.md#trim
@chore
def trim(world):
    world.tell("trim", "--through", 5)


def other(world):
    world.tell("trim", "--force")
END
}

clean
tree '' ''
passed
tree 'Or run `caisson trim --force`.' ''
caught '#trim: the campaign does not use --force'
tree 'Or run `caisson trim --force`.' '| [Trim](runbook.md#trim) | `--force` | a test |'
passed
tree $'   ```sh\n   runuser -u caisson -- caisson log dump /x\n   ```' ''
caught '#trim: the campaign does not use dump'
tree $'## Restart\n```sh\nsystemctl restart caisson@node\n```' ''
caught '#restart: nothing plays it'
tree $'## Restart\nRun `systemctl restart caisson@node`.' '| [Restart](runbook.md#restart) | all | |'
caught '#restart: nothing plays it'
tree $'## Restart\nRun `systemctl restart caisson@node`.' '| [Restart](runbook.md#restart) | all | a test |'
passed
finish
