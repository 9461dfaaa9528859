# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2034
# The release whose nodes have to work beside those of this tree.
last_release=fe34d883
