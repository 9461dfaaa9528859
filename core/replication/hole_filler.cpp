// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/hole_filler.hpp"

#include <algorithm>
#include <optional>

#include "base/invariant.hpp"

namespace caisson::replication {

namespace {

constexpr uint64_t kCopyPieceBytes = uint64_t{64} << 10;
// A few torn flushes. The poller stands still meanwhile, so more is left to a leader.
constexpr uint64_t kFilledBytesMax = uint64_t{16} << 20;

class CopyReader {
 public:
  explicit CopyReader(const LogCopy& copy) : copy_(&copy) {}

  // The entry after `at`, if this copy has one that continues the chain.
  std::optional<log::Cursor> next(const log::Cursor& at) {
    if (at.end >= read().end()) {
      first_ = at.end;
      bytes_.clear();
    }
    for (;;) {
      const log::Step step = log::step(read(), at);
      if (step.reason == log::Break::none) return step.next;
      if (step.reason != log::Break::window || !read_on()) return std::nullopt;
    }
  }
  log::Stretch read() const { return {first_, bytes_}; }

 private:
  bool read_on() {
    const size_t before = bytes_.size();
    if (ended_ || before > kFilledBytesMax) return false;
    bytes_.resize(before + kCopyPieceBytes);
    bytes_.resize(before + (*copy_)(first_ + before, std::span(bytes_).subspan(before)));
    ended_ = bytes_.size() == before;
    return !ended_;
  }

  const LogCopy* copy_;
  Offset first_;
  std::vector<std::byte> bytes_;
  bool ended_ = false;  // a peer that does not answer is asked once
};

// Follows the chain from the break on, through the own entries where they are sound. It stores
// nothing before the whole way is proven.
class HoleFiller {
 public:
  HoleFiller(Context& context, std::span<const LogCopy> copies)
      : c_(context),
        readers_(copies.begin(), copies.end()),
        at_(c_.state.batch_tail()),
        saved_(c_.durable.superblock().validated),
        witness_(log::witness_beyond(c_.state.ring(), at_, c_.state.window_end())),
        goal_(std::max(saved_.position, witness_.position)) {}

  bool fill() {
    // Other evidence, such as the memory of a peer, names no term.
    if (goal_ < c_.durable.superblock().damaged_through) return false;
    while ((at_.position < goal_ || hole_ || at_.term < witness_.term) &&
           (take_own() || take_copy())) {
      if (at_.position == saved_.position && at_ != saved_) return false;
    }
    // An entry of the witness's term is of the same leader, and so is all before it (P14).
    const bool same_log = at_.position <= saved_.position || at_.term >= witness_.term;
    // A hole without an end may hide acknowledged entries, unless a flush was torn there.
    const bool torn = hole_ && *hole_ >= saved_.end && c_.region.persistence() == Persistence::disk;
    return at_.position >= goal_ && same_log && (!hole_ || torn) && store();
  }

 private:
  struct Patch {
    Offset at;
    std::vector<std::byte> bytes;
  };

  bool take_own() {
    const log::Step own = log::step(c_.state.ring(), at_, c_.state.window_end());
    if (own.reason != log::Break::none) return false;
    at_ = own.next;
    hole_.reset();
    return true;
  }

  bool take_copy() {
    const Term newest = std::max(saved_.term, witness_.term);
    for (CopyReader& reader : readers_) {
      const auto next = reader.next(at_);
      if (!next || next->term > newest || next->end > c_.state.window_end()) continue;
      const std::span entry(reader.read().at(at_.end), next->end - at_.end);
      filled_bytes_ += entry.size();
      if (filled_bytes_ > kFilledBytesMax) return false;
      patches_.push_back({at_.end, {entry.begin(), entry.end()}});
      hole_ = ends_within(entry) ? std::nullopt : std::optional(hole_.value_or(at_.end));
      at_ = *next;
      return true;
    }
    return false;
  }

  // The own ring has this entry but for one byte, so the hole reaches no further.
  bool ends_within(std::span<const std::byte> entry) const {
    const std::byte* const own = c_.state.ring().at(at_.end);
    const size_t end = log::kHeaderBytes + log::load_header(entry.data()).payload_bytes;
    size_t differing = 0;
    for (size_t i = 0; i < end; ++i) differing += own[i] != entry[i] ? 1U : 0U;
    return differing <= 1;
  }

  // The first entry comes last, so that a crash leaves the break where it was.
  bool store() {
    if (patches_.empty() || filled_bytes_ > kFilledBytesMax) return false;
    const auto put = [&](std::span<const Patch> patches) {
      for (const Patch& patch : patches) {
        CAISSON_INVARIANT(patch.at >= c_.state.batch_tail().end,
                          "a hole is filled only after the sound entries (P15)");
        CAISSON_INVARIANT(patch.at + patch.bytes.size() <= c_.state.window_end(),
                          "a filled entry takes only free room of the ring");
        c_.region.store_ring(patch.at, patch.bytes.data(), patch.bytes.size());
      }
      return c_.region.persist_stores() == Code::ok;
    };
    return put(std::span(patches_).subspan(1)) && put(std::span(patches_).first(1));
  }

  Context& c_;
  std::vector<CopyReader> readers_;
  log::Cursor at_;
  const log::Cursor saved_;
  const Token witness_;
  const Position goal_;
  std::optional<Offset> hole_;  // where the hole at at_ has begun
  std::vector<Patch> patches_;
  uint64_t filled_bytes_ = 0;
};

}  // namespace

bool fill_holes(Context& context, std::span<const LogCopy> copies) {
  return !copies.empty() && HoleFiller(context, copies).fill();
}

std::vector<LogCopy> rings_of_peers(Context& context, uint64_t round) {
  std::vector<LogCopy> rings;
  for_each(context.options.peers - just(context.options.self), [&](ReplicaId id) {
    if (context.detector.suspected(id)) return;
    // The ring of a peer at a higher level may have entries that these files must not hold (P28).
    const uint32_t level = context.saved_level();
    if (level < log::kFormatLevelMax && !context.peer_levels.is_at_most(id, level)) return;
    rings.emplace_back([&context, id](Offset at, std::span<std::byte> out) -> size_t {
      const size_t bytes = std::min(out.size(), context.state.ring().bytes());
      return context.endpoint.read(id, at, out.data(), bytes) ? bytes : 0;
    });
  });
  if (!rings.empty()) std::swap(rings.front(), rings[round % rings.size()]);
  return rings;
}

}  // namespace caisson::replication
