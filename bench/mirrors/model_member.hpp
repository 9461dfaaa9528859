// SPDX-License-Identifier: BSD-3-Clause
// A member in the simulator of mirrors: a ring to which the caller appends.
#pragma once

#include "core/feed/source.hpp"
#include "core/mirror/memory_ring.hpp"

namespace caisson::bench {

inline constexpr LogIdentity kModelLog{{1}, 1};

// The parts that members and mirrors of the simulator have in common.
class ModelSource : public feed::Source {
 public:
  const std::string& name() const override { return name_; }
  const archive::Catalog* archive() const override { return nullptr; }
  Position trimmed() const override { return state().trimmed(); }
  feed::Roster& roster() const override { return roster_; }
  bool exposable() const override { return false; }
  Result<std::unique_ptr<feed::Exposure>> expose(const std::string& /*reader*/) const override {
    return fail(Code::unsupported, "the simulator has no adapter");
  }

 private:
  const std::string name_ = "main";
  mutable feed::Roster roster_;
};

class ModelMember final : public ModelSource {
 public:
  explicit ModelMember(std::unique_ptr<mirror::MemoryRing> ring, uint64_t ring_bytes);

  // Trims the oldest committed entries if it needs their room.
  void append(Term term, std::span<const std::byte> payload, bool ends_batch = true);
  void commit();            // all whole batches
  void drop_uncommitted();  // as a deposed leader does
  void tell(bool leads, bool knows_leader);
  void raise_format_level(uint32_t level) { state_.raise_format_level(level); }

  const log::LogState& state() const override { return state_; }
  Result<void> serves() const override { return {}; }
  feed::News news() const override;
  uint64_t news_mark() const override { return knows_leader_ ? 1 : 0; }
  bool leads() const override { return leads_; }

 private:
  const std::unique_ptr<mirror::MemoryRing> ring_;
  log::LogState state_;
  bool leads_ = false;
  bool knows_leader_ = true;
};

}  // namespace caisson::bench
