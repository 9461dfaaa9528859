#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Only transport/verbs and bench/verbs name ibverbs, only transport/dpdk and its mock name DPDK, and no fabric names
# the core. Of the core, only the configuration names a kind of fabric.
source "$(dirname "$0")/lint.bash"

check() {
  local path
  while IFS= read -r path; do
    case $path in
      transport/verbs/* | bench/verbs/*) ;;
      *) without_comments "$path" | grep -nE '\b(ibv_|rdma_|IBV_|RDMA_)[a-zA-Z]|<(infiniband|rdma)/' |
        sed "s|^|$path:|; s|$|: ibverbs is named in transport/verbs and bench/verbs only|" ;;
    esac
    case $path in
      transport/dpdk/* | tests/dpdk/mock/*) ;;
      *) without_comments "$path" | grep -nE '\b(rte_|RTE_)[a-zA-Z]|<rte_' |
        sed "s|^|$path:|; s|$|: DPDK is named in transport/dpdk and tests/dpdk/mock only|" ;;
    esac
    case $path in
      transport/* | pmem/* | tests/simulator/fabric/* | tests/simulator/memory/*)
        without_comments "$path" |
          grep -nE '\b(log|replication|control|engine|config|threads|links|client|server|mirror)::|namespace caisson::(log|replication|control|engine|config|threads|links|client|server|mirror)' |
          sed "s|^|$path:|; s|$|: regions and fabrics know no log|" ;;
    esac
  done < <(files_with '\.(cpp|hpp|h|cc|c)$' 'ibv_|rdma[_/]|IBV_|RDMA_|infiniband|rte_|RTE_'
    files_with '^(transport|pmem|tests/simulator/(fabric|memory))/.*\.(cpp|hpp|h|cc|c)$' '(log|replication|control|engine|config|threads|links|client|server|mirror)::|namespace caisson::(log|replication|control|engine|config|threads|links|client|server|mirror)')
  while IFS= read -r path; do
    [[ $path == core/config/* ]] || echo "$path: ask for the traits of the fabric, not for its kind"
  done < <(files_with '^(core|recipes)/.*\.(cpp|hpp)$' 'FabricKind::')
  return 0
}

clean
sample core/engine/a.cpp <<<'int n = ibv_post_send(q, w, &bad);'
caught '^core/engine/a.cpp:1:'
sample bench/a.cpp <<<'int n = ibv_post_send(q, w, &bad);'
caught '^bench/a.cpp:1:'
sample core/engine/a.cpp <<<'if (options.fabric == FabricKind::shm) return;'
caught '^core/engine/a.cpp: ask for the traits'
sample transport/shm/a.cpp <<<'#include <infiniband/verbs.h>'
caught '^transport/shm/a.cpp:1:'
sample transport/verbs/a.cpp <<<'rte_eth_rx_burst(0, 0, p, 32);'
caught '^transport/verbs/a.cpp:1:'
sample tests/dpdk/a_test.cpp <<<'rte_eth_rx_burst(0, 0, p, 32);'
caught '^tests/dpdk/a_test.cpp:1:'
sample tests/simulator/fabric/a.hpp <<<'void scan(const log::Ring& ring);'
caught '^tests/simulator/fabric/a.hpp:1:'
sample transport/verbs/a.cpp <<<'int n = ibv_post_send(q, w, &bad);  // log::Ring'
passed
sample transport/dpdk/a.cpp <<<'rte_eth_rx_burst(0, 0, p, 32);'
passed
finish
