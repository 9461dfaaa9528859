#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# No test is switched off, and nothing waits to be written.
source "$(dirname "$0")/lint.bash"

check() {
  local -a paths
  mapfile -t paths < <(files '(\.(cpp|hpp|h|cc|c|sh|bash|cmake|proto)|CMakeLists\.txt|^scripts/[^.]+|^\.ci/run)$' |
    grep -vx tests/lint/tests_run_test.sh)
  grep -HnE '\bDISABLED_[A-Za-z]|^[[:space:]]*#[[:space:]]*if[[:space:]]+0\b|GTEST_FLAG.*also_run|PROPERTIES[^)]*\bDISABLED\b|gtest_filter=-' "${paths[@]}" |
    sed 's|$|: a test or code that is switched off; repair it or remove it|' || true
  grep -HnE '\b(TO''DO|FIX''ME|XX''X)\b' "${paths[@]}" | sed 's|$|: unfinished; finish it|' || true
  # A test that can assert nothing proves nothing.
  files '^tests/.*_test\.cpp$' | xargs -r -d '\n' grep -LE '\b(EXPECT|ASSERT|RC_ASSERT|RC_GTEST|FAIL|ADD_FAILURE)' |
    sed 's|$|: asserts nothing|' || true
  return 0
}

clean
sample tests/log/a_test.cpp <<<'TEST(Ring, DISABLED_wraps) { EXPECT_EQ(1, 2); }'
caught '^tests/log/a_test.cpp:1:'
sample tests/log/a_test.cpp <<<'TEST(Ring, wraps) { step(); }'
caught '^tests/log/a_test.cpp: asserts nothing'
sample core/log/a.cpp <<<'#if 0'
caught '^core/log/a.cpp:1:'
sample core/log/a.cpp <<<"// TO""DO: the wrap"
caught '^core/log/a.cpp:1:'
sample tests/CMakeLists.txt <<<'set_tests_properties(a PROPERTIES LABELS x DISABLED ON)'
caught '^tests/CMakeLists.txt:1:'
sample tests/log/a_test.cpp <<<'TEST(Ring, wraps) { EXPECT_TRUE(step()); }'
passed
finish
