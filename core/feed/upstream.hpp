// SPDX-License-Identifier: BSD-3-Clause
// The mirror's end of one log (R57). It chooses a source, and fills the store from it. It asks
// another source before it leaves one that works. It has no socket and no clock, so mirrors and the
// simulator run the same code. One thread at a time.
#pragma once

#include <functional>

#include "core/feed/feed_format.hpp"
#include "core/feed/roster.hpp"
#include "core/feed/store.hpp"

namespace caisson::feed {

// The connections to the sources, by their places in the list. No call calls Upstream back.
class Wires {
 public:
  virtual ~Wires() = default;
  virtual void dial(size_t source) = 0;  // on_connected() or on_lost() follows
  virtual void send(size_t source, const std::string& frame) = 0;
  virtual void hang_up(size_t source) = 0;  // nothing more follows of that dial or connection
};

// Hears what happens on Wires.
class WireListener {
 public:
  virtual ~WireListener() = default;
  virtual void on_connected(size_t source, uint64_t now_ns) = 0;
  virtual void on_lost(size_t source, const Error& why, uint64_t now_ns) = 0;
  virtual void on_bytes(size_t source, uint64_t now_ns) = 0;
  // False: there is no room; offer the frame again later.
  [[nodiscard]] virtual bool on_frame(size_t source, const Frame& frame, uint64_t now_ns) = 0;
};

// Reads the ring of a source one-sidedly.
class RingReader {
 public:
  virtual ~RingReader() = default;
  virtual Result<std::string> prepare() = 0;  // the words for the source
  virtual Result<void> begin(const std::string& exposure) = 0;
  // Returns the time of the next call, unless a read ends before. held, too_large: of the store.
  virtual Result<uint64_t> poll(MirrorRing& store, uint64_t now_ns) = 0;
  virtual void end() = 0;
};

struct UpstreamOptions {
  std::string mirror;
  uint64_t log = 0;
  std::string log_name;
  std::vector<std::string> sources;  // their addresses, the best one first
  uint64_t suspect_after_ns = 500'000'000;
  bool keeps_past = false;  // the mirror has an archive, which must have no gap
  std::function<void(bool warning, const std::string& text)> say = [](bool, const std::string&) {};
  std::function<void(Position base)> before_rebase = [](Position) {};
  // Called before the rest of that State counts. It must not call Upstream back.
  std::function<void(const ClusterNews&, bool from_node)> on_cluster_news = [](const ClusterNews&,
                                                                               bool) {};
};

class Upstream final : public WireListener {
 public:
  // `reader` is null without an RDMA adapter. All that is named here outlives this object.
  Upstream(UpstreamOptions options, MirrorRing& store, const Roster& followers, Wires& wires,
           RingReader* reader = nullptr);

  void on_connected(size_t source, uint64_t now_ns) override;
  void on_lost(size_t source, const Error& why, uint64_t now_ns) override;
  void on_bytes(size_t source, uint64_t now_ns) override { ways_[source].heard_ns = now_ns; }
  [[nodiscard]] bool on_frame(size_t source, const Frame& frame, uint64_t now_ns) override;
  // Returns the time of the next call, unless something arrives before.
  uint64_t poll(uint64_t now_ns);
  // Hangs up on all sources from the first place on at which the lists differ.
  void set_sources(const std::vector<std::string>& sources);

  // For the mirrors that copy from this one.
  News news() const;
  uint64_t news_mark() const { return 2 * states_ + (connected() ? 1 : 0); }
  // It follows a source that hears of a leader, and takes what comes.
  bool connected() const;
  // It has taken the news of a source that heard of a leader, so these were not outdated then.
  bool has_heard_of_leader() const { return has_heard_of_leader_; }
  bool held() const { return held_ns_ != 0; }  // the frames of its source wait
  // Why this mirror has stopped for good.
  const std::optional<Error>& stopped() const { return stopped_; }
  void describe(monitoring::MirroredLogStatus& status) const;

 private:
  struct Way {
    enum class Phase : uint8_t { idle, dialling, asked, followed } phase = Phase::idle;
    uint64_t ask = 0;  // the number of the last one
    uint64_t heard_ns = 0;
    uint64_t left_ns = 0;
    uint64_t due_ns = 0;             // of the next dial
    uint32_t failures = 0;           // in a row
    bool tried = false;              // in vain, since this mirror last lost its source
    std::optional<Position> oldest;  // it has said that it lacks our next entry
    ReplicaId led_as;                // not 0: it was the leader when it last answered
    std::string problem;
  };
  enum class Reading : uint8_t { no, asked, yes };

  // The choice of a source.
  uint64_t dial_next(uint64_t now_ns);
  bool wants(size_t source, uint64_t now_ns) const;
  bool needs_another(uint64_t now_ns) const;
  void ask(size_t source, Want want, std::string reader = {});
  void on_state(size_t source, const State& state, uint64_t now_ns);
  bool is_last_resort(size_t source) const;
  void consider(size_t source, const State& state, uint64_t now_ns);
  void follow(size_t source, const State& state, uint64_t now_ns);
  void take_news(const State& state, uint64_t now_ns);
  void leave(size_t source, const std::string& why, uint64_t now_ns, uint64_t pause_ns = 0);
  void release(size_t source);
  void stop(Error why);

  // Taking entries, going on if no source has the next one, and reporting how far the mirror is.
  bool take_entries(size_t source, const Frame& frame, uint64_t now_ns);
  bool note_taken(Code code, uint64_t now_ns);
  void on_other_history(size_t source, const State& state, uint64_t now_ns);
  void on_gap(size_t source, const State& state, uint64_t now_ns);
  void choose_base();
  void choose_how_to_copy(const State& state, uint64_t now_ns);
  uint64_t read_ring(uint64_t now_ns);
  void stop_reading(const std::string& why, uint64_t now_ns);
  uint64_t report(uint64_t now_ns);
  monitoring::MirrorLag own_lag() const;

  UpstreamOptions options_;
  const uint64_t name_hash_;
  MirrorRing& store_;
  const Roster& followers_;
  Wires& wires_;
  RingReader* const reader_;
  std::vector<Way> ways_;
  std::optional<size_t> current_;
  std::optional<State> said_;  // by the source that is followed, or was last
  uint64_t asks_ = 0;
  uint64_t states_ = 0;
  uint64_t changes_ = 0;
  uint64_t polled_ns_ = 0;
  uint64_t dial_at_ns_ = 0;
  uint64_t cut_off_ns_ = 0;  // since when the source says so; 0: it does not
  uint64_t held_ns_ = 0;     // since when the store has no room; 0: it has
  bool held_for_long_ = false;
  bool has_heard_of_leader_ = false;
  std::optional<Error> stopped_;

  std::optional<size_t> base_from_;  // the source that has the most, once all lack the next entry
  uint64_t rebased_ns_ = 0;
  uint64_t skipped_ = 0;
  std::string gap_;  // why a mirror with an archive cannot go on

  Reading reading_ = Reading::no;
  uint64_t read_again_ns_ = 0;
  uint64_t read_well_ns_ = 0;  // when the reads last brought entries, or had none to bring
  std::string verbs_problem_;

  uint64_t reported_ns_ = 0;
  uint64_t reports_passed_ = 0;
};

}  // namespace caisson::feed
