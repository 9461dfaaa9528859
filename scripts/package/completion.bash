# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# Completion for bash, from the program's own help. Words that are no command, option or value complete as files.
_caisson() {
  local current=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]} command=("${1/#\~\//${HOME:-}/}") word help choices
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [[ $word == [a-z]* ]] || break
    command+=("$word")
  done
  # bash splits --option=value into three words.
  if [[ $current == = ]]; then current=''; elif [[ $before == = ]]; then before=${COMP_WORDS[COMP_CWORD - 2]}; fi
  help=$("${command[@]}" --help 2>/dev/null)
  if [[ $current == -* ]]; then
    choices=$(sed -nE '/^Options:/,/^$/s/^  (-.,)?(--[a-z0-9-]+).*/\2/p' <<<"$help")
  elif [[ $before =~ ^--[a-z0-9-]+$ ]]; then
    # The help lists values as TEXT:{a,b}, or at the end of the option's line as ": a, b or c".
    choices=$(sed -nE "/^  (-.,)?$before /{s/.*:\{([^}]*)\}.*/\1/p; t; s/.*: ([a-z0-9_]+(, [a-z0-9_]+)+) or ([a-z0-9_]+)$/\1,\3/p}" <<<"$help")
  else
    choices=$(sed -nE '/^Subcommands:/,/^$/s/^  ([a-z-]+).*/\1/p' <<<"$help")
  fi
  mapfile -t COMPREPLY < <(compgen -W "${choices//,/ }" -- "$current")
}
complete -o default -F _caisson caisson
