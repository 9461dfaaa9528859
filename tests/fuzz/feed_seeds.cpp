// SPDX-License-Identifier: BSD-3-Clause
#include "core/feed/feed_format.hpp"
#include "tests/fuzz/ring_builder.hpp"
#include "tests/fuzz/seeds.hpp"

namespace caisson::fuzz {

void feed_seeds(const AddSeed& add) {
  RingBuilder ring;
  for (const size_t bytes : {0U, 100U, 900U}) {
    log::EntryHeader header{};
    header.term = 1;
    header.kind = static_cast<uint8_t>(log::Kind::data);
    header.flags = log::kFlagBatchEnd;
    ring.append(header, std::vector<std::byte>(bytes));
  }
  const feed::Prefix prefix{static_cast<uint32_t>(ring.tail().end.value), feed::Kind::entries};
  add(std::string(reinterpret_cast<const char*>(&prefix), sizeof prefix) +
      std::string(reinterpret_cast<const char*>(ring.ring().at(Offset{})), prefix.body_bytes));
  add(feed::encode(1, feed::Ask{feed::Want::expose, 7, "main", ring.tail(), true, 1000, "half"}));
  feed::State state;
  state.newest = ring.tail();
  state.news = {2, ReplicaId{1}, Position{3}, ring.tail().end, std::vector<std::string>{"alice"}};
  add(feed::encode(1, state));
  state.format_level = log::kFormatLevelMax;
  state.cluster = feed::ClusterNews{4, {{"node:3", "ab"}}, {"a:1"}};
  add(feed::encode(1, state));
  add(feed::encode(feed::Report{{"west", "a:1", Position{3}, 1, 64, 5}}));
}

}  // namespace caisson::fuzz
