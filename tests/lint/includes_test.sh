#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Includes point downward only, and are written from the root of the tree.
source "$(dirname "$0")/lint.bash"

# allowed PATH: a regular expression of what this file may include.
allowed() {
  case $1 in
    include/caisson/*) echo '^caisson/' ;;
    base/*) echo '^(caisson|base)/' ;;
    pmem/*) echo '^(caisson|base|pmem)/' ;;
    transport/dpdk/*) echo '^((caisson|base|pmem)/|transport/([^/]+$|dpdk/|message/carrier.hpp$))' ;;
    transport/tcp/*) echo '^((caisson|base|pmem)/|transport/([^/]+$|tcp/|message/(carrier|frame_format).hpp$))' ;;
    transport/shm/* | transport/verbs/* | transport/message/*)
      local fabric=${1#transport/}
      echo "^((caisson|base|pmem)/|transport/([^/]+$|${fabric%%/*}/))" ;;
    transport/*) echo '^((caisson|base|pmem)/|transport/[^/]+$)' ;;
    core/log/*) echo '^((caisson|base|pmem|core/log)/|transport/[^/]+$)' ;;
    core/control/*) echo '^((caisson|base|pmem|core/log|core/control)/|transport/[^/]+$)' ;;
    core/replication/*)
      echo '^((caisson|base|pmem|core/log|core/replication|core/control)/|transport/[^/]+$)' ;;
    core/archive/* | core/health/* | core/config/* | core/threads/*)
      local folder=${1#core/}
      echo "^((caisson|base|pmem|core/log|core/replication|core/control|core/${folder%%/*})/|transport/[^/]+$)" ;;
    core/feed/*) echo '^(caisson|base|core/(log|control|archive|feed))/|^core/config/bans.hpp$' ;;
    core/catalogue/*) echo '^(caisson|base|core/(control|config|catalogue))/' ;;
    core/links/*)
      echo '^((caisson|base|pmem|core/(log|replication|control|config|threads|links))/|transport/[^/]+$)' ;;
    core/client/*)
      echo '^((caisson|base|pmem|core/(log|replication|control|config|threads|links|catalogue|client))/|transport/[^/]+$)' ;;
    core/engine/fabrics/*)
      echo '^(caisson|base|pmem|core/(log|replication|control|archive|feed|health|config|threads|links|catalogue|client|engine)|transport/(shm|verbs|message|dpdk|tcp))/|^transport/[^/]+$' ;;
    core/engine/*)
      echo '^(caisson|base|pmem|core/(log|replication|control|archive|feed|health|config|threads|links|catalogue|client|engine))/|^transport/[^/]+$' ;;
    core/metrics/*) echo '^(caisson|base|core/(health|config|engine|metrics))/' ;;
    core/server/* | core/mirror/* | core/api/* | core/c/*) echo '^(caisson|base|pmem|core)/|^transport/[^/]+$' ;;
    recipes/checkpoint/*) echo '^(caisson|base|recipes/checkpoint)/' ;;
    recipes/rocksdb/*) echo '^(caisson|base|recipes/(checkpoint|rocksdb))/' ;;
    recipes/rules/*) echo '^(caisson|base|recipes/rules)/' ;;
    recipes/*) echo '^(caisson|base|recipes)/' ;;
    python/*) echo '^(caisson/[a-z]+\.h$|python/)' ;;  # only the C interface
    examples/*) echo '^(caisson|examples)/' ;;
    tools/shared/*) echo '^(caisson|base|pmem|core|transport|recipes|tools/shared)/' ;;
    bench/*) echo '^(caisson|base|pmem|core|transport|recipes|tools/shared|bench)/' ;;
    tools/*) echo '^(caisson|base|pmem|core|transport|recipes|tools)/' ;;
    tests/simulator/memory/*) echo '^(caisson|base|pmem|tests/simulator/memory)/' ;;
    tests/simulator/fabric/*) echo '^((caisson|base|pmem|tests/simulator/(fabric|memory)|transport/message)/|transport/[^/]+$)' ;;
    tests/checker/*) echo '^tests/checker/' ;;  # shares no code with what it judges
    tests/*) echo '^(caisson|base|pmem|core|transport|recipes|tools|bench|tests)/' ;;
    *) echo '^$' ;;
  esac
}

check() {
  local path may names name
  while IFS= read -r path; do
    may=$(allowed "$path")
    # Every quoted include, and those in angle brackets that name a folder of this tree.
    names=$(sed -nE -e 's/^[[:space:]]*#[[:space:]]*include[[:space:]]*"([^"]*)".*/\1/p' \
      -e 's/^[[:space:]]*#[[:space:]]*include[[:space:]]*<((caisson|base|pmem|transport|core|recipes|tools|bench|tests)\/[^>]*)>.*/\1/p' "$path")
    for name in $names; do
      if [[ ! $name =~ $may ]]; then
        echo "$path: may not include \"$name\": includes point downward, written from the root"
      fi
    done
    case $path in
      tests/checker/*)
        sed -nE 's/^[[:space:]]*#[[:space:]]*include[[:space:]]*<([^>]*)>.*/\1/p' "$path" |
          grep -vxE 'nlohmann/json\.hpp|CLI/CLI\.hpp|[a-z_]+' |
          sed "s|^|$path: may not include <|; s|\$|>: the checker needs nothing but the language, JSON and options|" ;;
    esac
  done < <(files '\.(cpp|hpp|h|cc|c)$')
  return 0
}

clean
sample base/a.cpp <<<'#include "pmem/region.hpp"'
caught '^base/a.cpp: '
sample pmem/a.cpp <<<'#include "transport/fabric.hpp"'
caught '^pmem/a.cpp: '
sample transport/shm/a.cpp <<<'#include "core/log/ring.hpp"'
caught '^transport/shm/a.cpp: '
sample transport/shm/a.cpp <<<'#include "transport/verbs/device.hpp"'
caught '^transport/shm/a.cpp: '
sample transport/message/a.cpp <<<'#include "transport/dpdk/device.hpp"'
caught '^transport/message/a.cpp: '
sample core/log/a.hpp <<<'#  include "core/control/messages.hpp"'
caught '^core/log/a.hpp: '
sample core/replication/a.cpp <<<'#include "transport/shm/endpoint.hpp"'
caught '^core/replication/a.cpp: '
sample core/control/a.cpp <<<'#include <core/engine/node.hpp>'
caught '^core/control/a.cpp: '
sample core/control/a.cpp <<<'#include "core/replication/replica.hpp"'
caught '^core/control/a.cpp: '
sample core/engine/a.cpp <<<'#include "tools/shared/cluster.hpp"'
caught '^core/engine/a.cpp: '
sample core/engine/a.cpp <<<'#include "core/server/node_server.hpp"'
caught '^core/engine/a.cpp: '
sample core/engine/a.cpp <<<'#include "transport/verbs/device.hpp"'
caught '^core/engine/a.cpp: '
sample core/engine/a.cpp <<<'#include "core/metrics/reading.hpp"'
caught '^core/engine/a.cpp: '
sample core/config/a.cpp <<<'#include "core/threads/clock.hpp"'
caught '^core/config/a.cpp: '
sample core/threads/a.cpp <<<'#include "core/config/config.hpp"'
caught '^core/threads/a.cpp: '
sample core/links/a.cpp <<<'#include "core/engine/poller/poller.hpp"'
caught '^core/links/a.cpp: '
sample core/client/a.cpp <<<'#include "core/engine/poller/poller.hpp"'
caught '^core/client/a.cpp: '
sample tools/a.cpp <<<'#include "tests/support/cluster.hpp"'
caught '^tools/a.cpp: '
sample bench/a.cpp <<<'#include "tests/support/cluster.hpp"'
caught '^bench/a.cpp: '
sample bench/a.cpp <<<'#include "tools/doctor/doctor.hpp"'
caught '^bench/a.cpp: '
sample tools/a.cpp <<<'#include "bench/harness/samples.hpp"'
caught '^tools/a.cpp: '
sample tools/shared/a.cpp <<<'#include "bench/harness/samples.hpp"'
caught '^tools/shared/a.cpp: '
sample tests/simulator/fabric/a.cpp <<<'#include "core/log/ring.hpp"'
caught '^tests/simulator/fabric/a.cpp: '
sample tests/simulator/memory/a.cpp <<<'#include "core/log/ring.hpp"'
caught '^tests/simulator/memory/a.cpp: '
sample include/caisson/a.hpp <<<'#include "core/log/ring.hpp"'
caught '^include/caisson/a.hpp: '
sample tests/checker/a.cpp <<<'#include "core/log/entry_format.hpp"'
caught '^tests/checker/a.cpp: '
sample tests/checker/a.cpp <<<'#include <sys/mman.h>'
caught '^tests/checker/a.cpp: '
sample tests/checker/a.cpp <<<'#include "tests/simulator/world/history.hpp"'
caught '^tests/checker/a.cpp: '
sample core/log/a.cpp <<<'#include "ring.hpp"'
caught '^core/log/a.cpp: '
sample recipes/a.cpp <<<'#include "core/engine/logs/log_impl.hpp"'
caught '^recipes/a.cpp: '
sample recipes/rules/a.cpp <<<'#include "recipes/deadline.hpp"'
caught '^recipes/rules/a.cpp: '
sample recipes/rocksdb/a.cpp <<<'#include "core/log/ring.hpp"'
caught '^recipes/rocksdb/a.cpp: '
sample examples/a/main.cpp <<<'#include "core/engine/node.hpp"'
caught '^examples/a/main.cpp: '
sample core/replication/a.cpp <<'E2'
#include <vector>
#include "caisson/types.hpp"
#include "core/log/ring.hpp"
#include "transport/fabric.hpp"
E2
passed
finish
