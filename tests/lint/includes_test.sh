#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Includes point downward only, and are written from the root of the tree.
source "$(dirname "$0")/lint.bash"

# allowed PATH: sets `may` to a regular expression of what this file may include.
allowed() {
  case $1 in
    include/caisson/*) may='^caisson/' ;;
    base/*) may='^(caisson|base)/' ;;
    pmem/*) may='^(caisson|base|pmem)/' ;;
    transport/dpdk/*) may='^((caisson|base|pmem)/|transport/([^/]+$|dpdk/|message/carrier.hpp$))' ;;
    transport/tcp/*) may='^((caisson|base|pmem)/|transport/([^/]+$|tcp/|message/(carrier|frame_format).hpp$))' ;;
    transport/shm/* | transport/verbs/* | transport/message/*)
      local fabric=${1#transport/}
      may="^((caisson|base|pmem)/|transport/([^/]+$|${fabric%%/*}/))" ;;
    transport/*) may='^((caisson|base|pmem)/|transport/[^/]+$)' ;;
    core/log/*) may='^((caisson|base|pmem|core/log)/|transport/[^/]+$)' ;;
    core/control/*) may='^((caisson|base|pmem|core/log|core/control)/|transport/[^/]+$)' ;;
    core/replication/*)
      may='^((caisson|base|pmem|core/log|core/replication|core/control)/|transport/[^/]+$)' ;;
    core/archive/* | core/health/* | core/config/* | core/threads/*)
      local folder=${1#core/}
      may="^((caisson|base|pmem|core/log|core/replication|core/control|core/${folder%%/*})/|transport/[^/]+$)" ;;
    core/feed/*) may='^(caisson|base|core/(log|control|archive|feed))/|^core/config/bans.hpp$' ;;
    core/catalogue/*) may='^(caisson|base|core/(control|config|catalogue))/' ;;
    core/links/*)
      may='^((caisson|base|pmem|core/(log|replication|control|config|threads|links))/|transport/[^/]+$)' ;;
    core/client/*)
      may='^((caisson|base|pmem|core/(log|replication|control|config|threads|links|catalogue|client))/|transport/[^/]+$)' ;;
    core/engine/fabrics/*)
      may='^(caisson|base|pmem|core/(log|replication|control|archive|feed|health|config|threads|links|catalogue|client|engine)|transport/(shm|verbs|message|dpdk|tcp))/|^transport/[^/]+$' ;;
    core/engine/*)
      may='^(caisson|base|pmem|core/(log|replication|control|archive|feed|health|config|threads|links|catalogue|client|engine))/|^transport/[^/]+$' ;;
    core/metrics/*) may='^(caisson|base|core/(health|config|engine|metrics))/' ;;
    core/server/* | core/mirror/* | core/api/* | core/c/*) may='^(caisson|base|pmem|core)/|^transport/[^/]+$' ;;
    recipes/checkpoint/*) may='^(caisson|base|recipes/checkpoint)/' ;;
    recipes/rocksdb/*) may='^(caisson|base|recipes/(checkpoint|rocksdb))/' ;;
    recipes/rules/*) may='^(caisson|base|recipes/rules)/' ;;
    recipes/*) may='^(caisson|base|recipes)/' ;;
    python/*) may='^(caisson/[a-z]+\.h$|python/)' ;;  # only the C interface
    examples/*) may='^(caisson|examples)/' ;;
    tools/shared/*) may='^(caisson|base|pmem|core|transport|recipes|tools/shared)/' ;;
    bench/*) may='^(caisson|base|pmem|core|transport|recipes|tools/shared|bench)/' ;;
    tools/*) may='^(caisson|base|pmem|core|transport|recipes|tools)/' ;;
    tests/simulator/memory/*) may='^(caisson|base|pmem|tests/simulator/memory)/' ;;
    tests/simulator/fabric/*) may='^((caisson|base|pmem|tests/simulator/(fabric|memory)|transport/message)/|transport/[^/]+$)' ;;
    tests/checker/*) may='^tests/checker/' ;;  # shares no code with what it judges
    tests/*) may='^(caisson|base|pmem|core|transport|recipes|tools|bench|tests)/' ;;
    *) may='^$' ;;
  esac
}

# Prints "path:name" for every quoted include, and for those in angle brackets that name a folder of this tree.
own_includes() {
  files '\.(cpp|hpp|h|cc|c)$' | xargs -r -d '\n' grep -HoP \
    '^\s*#\s*include\s*("\K[^"]*(?=")|<\K(caisson|base|pmem|transport|core|recipes|tools|bench|tests)/[^>]*(?=>))' || true
}

check() {
  local path may name
  local -A passes=()
  # bash compiles a regular expression at each use, so each name is tried only once in a folder.
  while IFS=: read -r path name; do
    [[ -z ${passes[${path%/*}:$name]:-} ]] || continue
    allowed "$path"
    if [[ $name =~ $may ]]; then
      passes[${path%/*}:$name]=1
    else
      echo "$path: may not include \"$name\": includes point downward, written from the root"
    fi
  done < <(own_includes)
  files '^tests/checker/.*\.(cpp|hpp|h|cc|c)$' | xargs -r -d '\n' grep -HoP '^\s*#\s*include\s*<\K[^>]*(?=>)' |
    sed -E -e '\,:(nlohmann/json\.hpp|CLI/CLI\.hpp|[a-z_]+)$,d' \
      -e 's|:(.*)|: may not include <\1>: the checker needs nothing but the language, JSON and options|' || true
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
