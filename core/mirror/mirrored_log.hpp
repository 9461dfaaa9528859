// SPDX-License-Identifier: BSD-3-Clause
// One log of a mirror: its ring, its archive, the way to its sources, and what its readers need.
#pragma once

#include <mutex>

#include "caisson/mirror.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/fabrics/one_sided_feed.hpp"
#include "core/engine/readers/readable_log.hpp"
#include "core/mirror/known_cluster.hpp"
#include "core/mirror/memory_ring.hpp"
#include "core/mirror/source_wires.hpp"
#include "core/threads/waiting.hpp"

namespace caisson::mirror {

class MirroredLog final : public feed::Source, public engine::ReadableLog {
 public:
  struct Surroundings {
    const MirrorOptions& mirror;
    engine::FeedAdapter& adapter;
    DialQueue& dials;
    KnownCluster& cluster;
    std::function<void()> wake;  // the Feeder
    std::function<void(bool warning, const std::string& text)> say;
    Crew& crew;
  };
  // `log` is one of as_node(). Codes of Mirror::open().
  static Result<std::unique_ptr<MirroredLog>> open(const LogOptions& log, const Surroundings& with);
  MirroredLog(LogOptions log, const Surroundings& with, std::unique_ptr<MemoryRing> ring,
              std::unique_ptr<engine::Archivist> archivist);
  ~MirroredLog() override { close(); }
  MirroredLog(const MirroredLog&) = delete;
  MirroredLog& operator=(const MirroredLog&) = delete;

  // ---- The thread of the Feeder ----
  void await(std::vector<pollfd>& polled) const;
  size_t descriptors() const { return wires_.addresses().size() + 1; }  // that await() adds
  struct Turn {
    uint64_t due_ns;
    bool news;  // for readers
  };
  Turn turn(std::span<const pollfd> polled, uint64_t now_ns);
  // It has stopped, or was held lately. The news of the cluster then reach it late, or not at all.
  bool is_deaf(uint64_t now_ns) const { return now_ns < deaf_until_ns_; }

  // ---- [any thread] ----
  const LogOptions& options() const override { return options_; }
  const std::string& name() const override { return options_.name; }
  const log::LogState& state() const override { return store_.state(); }
  const archive::Catalog* archive() const override { return past_.archive(); }
  Position trimmed() const override { return archivist_ ? past_.trimmed() : state().trimmed(); }
  Position dropped() const override;
  // A reader that names a later position knows that a mirror keeps only the latest entries.
  bool lacks(Position from) const override { return from == dropped() + 1 && from <= trimmed(); }
  Result<void> serves() const override;
  // no_quorum: it has found entries in its archive, and has yet to hear who may have them by now.
  Result<void> expect_present_rights() const;
  feed::News news() const override;
  uint64_t news_mark() const override { return news_mark_.load(); }
  bool leads() const override { return false; }
  feed::Roster& roster() const override { return roster_; }
  bool exposable() const override { return adapter_.configured(); }
  Result<std::unique_ptr<feed::Exposure>> expose(const std::string& reader) const override {
    return adapter_.expose(state(), reader);
  }

  Term term() const override;
  Code readable() const override { return readable_.load(); }
  std::string why_unreadable(Position position) const override;
  engine::EntrySource entries(Position from) const override { return {state(), from, past_}; }
  // As take_seat() of a replica. Null if the log has an archive, whose readers get copies.
  Result<engine::ReaderHolds::Seat*> take_seat(Position& from, std::string_view name,
                                               uint64_t expires_ns);
  engine::ReaderHolds& holds() override { return holds_; }
  threads::WaitingRoom& waiting_room() { return waiting_room_; }
  Result<Position> position_at(int64_t wall_ns, bool ends_span) const override;
  monitoring::MirroredLogStatus status() const;
  void close();  // the Feeder has stopped

 private:
  Result<void> start();
  feed::UpstreamOptions upstream_options(const Surroundings& with);
  void drop_through(Position p);
  std::string why_removed() const;
  void take_rights(bool from_source, uint64_t now_ns);

  const LogOptions options_;
  KnownCluster& cluster_;
  engine::FeedAdapter& adapter_;
  std::atomic<bool> woken_{false};
  const std::function<void()> wake_;
  uint64_t due_ns_ = 0;  // of the next turn without news
  uint64_t deaf_until_ns_ = 0;
  uint64_t cluster_changes_ = 0;  // that it has taken
  bool removed_ = false;
  const std::unique_ptr<MemoryRing> ring_;
  mutable feed::Roster roster_;
  engine::ReaderHolds holds_;
  threads::WaitingRoom waiting_room_;
  std::atomic<uint64_t> news_mark_{0};
  std::atomic<Code> readable_{Code::ok};
  std::atomic<bool> serving_{true};
  std::atomic<bool> awaits_rights_{false};

  // Held during a turn, so that a new reader's hold is in force before the next one.
  mutable std::mutex mutex_;
  std::optional<std::vector<std::string>>
      readers_;  // those of the source that still have the right
  feed::MirrorRing store_;
  const std::unique_ptr<engine::Archivist> archivist_;  // null: there is no archive
  engine::LogPast past_;
  SourceWires wires_;
  const std::unique_ptr<engine::AwaitedRingReader> reader_;  // null: there is no adapter
  feed::Upstream upstream_;
};

}  // namespace caisson::mirror
