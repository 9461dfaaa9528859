#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# A sentence of a comment names its subject: it never begins with Who, Whoever or What, unless it is a
# question.
source "$(dirname "$0")/lint.bash"

# Prints "path:line" for each line with such a sentence.
nameless() {
  files '^(include|core|recipes|base|pmem|transport|tools|bench|python)/.*\.(cpp|hpp|h|cc|c|proto)$' |
    xargs -r -d '\n' awk '
      { line = $0
        gsub(/\\"/, "", line); gsub(/"[^"]*"/, "", line)
        at = index(line, "//")
        if (!at) next
        line = substr(line, at)
        gsub(/(Who|Whoever|What)[^A-Za-z.:][^.:]*[?]/, "", line)  # a question
        if (line ~ /(^\/\/+<?|[.:!?]) *(Who|Whoever|What)([^A-Za-z]|$)/) print FILENAME ":" FNR }'
}

check() {
  nameless | sed 's/$/: a sentence begins with Who, Whoever or What: name its subject/'
}

clean
while IFS= read -r line; do
  sample core/log/a.hpp <<<"$line"
  caught '^core/log/a.hpp:1: '
done <<'E2'
// Who leads says no hello.
  // Whoever is removed stays a learner.
int n = 0;  // What was appended last.
// The entry is kept. What follows is lost.
E2
for folder in include/caisson base pmem transport tools bench; do
  sample "$folder/a.cpp" <<<'// What is left.'
  caught "^$folder/a.cpp:1: "
done
sample core/log/a.hpp <<'E2'
// A leader never sends Hello, whoever asks. It knows what to do.
// Who leads? The log says it.
// Whole batches only.
const char* text = "a // What";
E2
passed
finish
