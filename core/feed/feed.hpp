// SPDX-License-Identifier: BSD-3-Clause
// The source's end of the connection with one mirror (R57). It has no socket and no clock, so
// nodes, mirrors and the simulator run the same code. One thread.
#pragma once

#include <functional>

#include "core/feed/copies.hpp"

namespace caisson::feed {

class Feed {
 public:
  // The log with this id. The feed holds it as long as it serves. An error is passed on to the
  // mirror.
  using Find = std::function<Result<std::shared_ptr<const Source>>(uint64_t log)>;
  // A frame of entries has about this size, unless fewer are committed.
  static constexpr size_t kWantedBytes = size_t{64} << 10;

  Feed(Find find, uint64_t now_ns, Origin origin = {})
      : find_(std::move(find)), origin_(std::move(origin)), heard_ns_(now_ns) {}

  // An error ends the connection.
  Result<void> take(const Frame& frame, uint64_t now_ns);
  // The next frame for the mirror, valid until the next call; empty: there is none now.
  Bytes next(uint64_t now_ns);
  // Drops a source that no longer serves. next() does so, too.
  void check_source();
  bool more() const { return more_; }  // another frame would be worth sending at once
  bool sends() const { return ask_.want == Want::send && verdict_ == Code::ok; }
  uint64_t due_ns() const { return beat_at_ns_; }  // of the next State
  // Another feed of this thread has a State due. This one joins it, if half of its pause is over.
  void join_beat(uint64_t now_ns);
  // The mirror has reported nothing for so long that it has surely left.
  bool abandoned(uint64_t now_ns) const;

 private:
  void begin(uint64_t number, Ask ask);
  void refuse(const Error& why);
  void note(Code verdict);
  void try_exposure();
  std::shared_ptr<const ClusterNews> unsent_cluster_news() const;
  uint64_t beat_ns() const;
  Bytes state(uint64_t now_ns);
  Bytes entries();

  const Find find_;
  const Origin origin_;
  uint64_t number_ = 0;  // of ask_
  Ask ask_;
  std::shared_ptr<const Source> source_;  // null: the mirror is refused, or has not asked yet
  std::optional<Copies> copies_;
  Code verdict_ = Code::not_yet;
  std::string message_;
  std::unique_ptr<Exposure> exposure_;
  bool exposing_ = false;  // exposure_ is not connected yet
  std::string exposed_;    // for the next State
  uint64_t news_mark_ = 0;
  std::shared_ptr<const ClusterNews> sent_news_;  // the last ones since ask_
  uint64_t beat_at_ns_ = UINT64_MAX;
  uint64_t heard_ns_;
  bool more_ = false;
  std::string state_frame_;
  std::vector<std::byte> entries_frame_;
};

}  // namespace caisson::feed
