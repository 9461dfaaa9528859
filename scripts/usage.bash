# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# Sourced first by a script whose head is its manual. Answers --help before the script builds or installs anything.
script_file=$(realpath -- "$0")
script_name=${script_file#"$(realpath -- "${BASH_SOURCE[0]%/*}/..")"/}

usage() { sed -n '3,/^set /{/^set /d; /^# shellcheck/d; s/^# \{0,1\}//p}' "$script_file"; }
refuse() {
  echo "$script_name: $*" >&2
  exit 2
}
need_root() { ((EUID == 0)) || refuse 'run it as root'; }
# OPTION [VALUE…]
need_value() { [[ -n ${2:-} ]] || refuse "$1 needs a value; see --help"; }
need_number() { [[ ${2:-} =~ ^(0|[1-9][0-9]*)$ ]] || refuse "$1 needs a whole number, not '${2:-}'"; }

if [[ ${1:-} == -h || ${1:-} == --help ]]; then
  usage
  exit 0
fi
