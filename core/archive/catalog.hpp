// SPDX-License-Identifier: BSD-3-Clause
// The segments of an archive, as its readers see them. Any thread.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>

#include "core/archive/lineage.hpp"

namespace caisson::archive {

class Catalog {
 public:
  // `on_damage` is called after each new report, on the reader's thread.
  explicit Catalog(
      std::shared_ptr<Folder> folder, std::function<void()> on_damage = [] {})
      : folder_(std::move(folder)), on_damage_(std::move(on_damage)) {}

  // ---- Readers ----
  Folder& folder() const { return *folder_; }
  std::optional<Segment> find(Position p) const;
  std::optional<Segment> find(Offset at) const;
  // The first entry of the next segment that begins after p.
  std::optional<Position> first_after(Position p) const;
  void report_damage(const Segment& segment) const;
  // The answer for an entry that is missing or damaged. not_yet: it may be fetched soon · damaged.
  Code lack() const {
    missed_.store(true);
    return hopeless_.load() ? Code::damaged : Code::not_yet;
  }
  // The last time mark before the first one that has reached this time, or `floor` if that is
  // higher. not_found: no mark of the archive has reached it · the codes of lack().
  Result<Position> mark_before(int64_t wall_ns, Position floor) const;

  // The last time mark before this time, or `floor`. It is a later one than that of mark_before()
  // if a clock was ahead. not_found: the archive ends with it · the codes of lack().
  Result<Position> last_mark_before(int64_t wall_ns, Position floor) const;

  bool holds_state() const;  // of a recipe or of RocksDB

  // ---- The archive's thread ----
  void publish(Segments proven);
  void publish_earlier(const Segment& segment);  // it overlaps no other one
  void publish_growth(const Segment& last);
  std::vector<uint64_t> take_damaged();                   // their serials
  bool take_missed() { return missed_.exchange(false); }  // a reader has got lack() since
  void set_hopeless(bool hopeless) { hopeless_.store(hopeless); }

 private:
  Result<std::shared_ptr<const Points>> index_of(const Segment& segment) const;
  tl::unexpected<Error> lacks(Position p) const;

  const std::shared_ptr<Folder> folder_;
  const std::function<void()> on_damage_;
  mutable std::atomic<bool> hopeless_{false};  // no peer has given the entries
  mutable std::atomic<bool> missed_{false};
  mutable std::mutex mutex_;  // guards the rest
  Segments segments_;
  mutable std::vector<uint64_t> damaged_;
};

}  // namespace caisson::archive
