# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# Completion for bash, from the program's own help. Words that are no command or option complete as files.
_caisson() {
  local current=${COMP_WORDS[COMP_CWORD]} command=("$1") word choices
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [[ $word == [a-z]* ]] || break
    command+=("$word")
  done
  if [[ $current == -* ]]; then
    choices=$("${command[@]}" --help 2>/dev/null | sed -nE '/^Options:/,/^$/s/^  (-.,)?(--[a-z0-9-]+).*/\2/p')
  else
    choices=$("${command[@]}" --help 2>/dev/null | sed -nE '/^Subcommands:/,/^$/s/^  ([a-z-]+).*/\1/p')
  fi
  mapfile -t COMPREPLY < <(compgen -W "$choices" -- "$current")
}
complete -o default -F _caisson caisson
