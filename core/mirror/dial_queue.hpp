// SPDX-License-Identifier: BSD-3-Clause
// Lets the logs of a mirror dial a source a few at a time. A member shakes hands on the thread of
// its control links, so hundreds of dials at once would hold up its elections. Any thread.
#pragma once

#include <deque>
#include <map>
#include <mutex>

#include "core/links/links.hpp"

namespace caisson::mirror {

class DialQueue {
 public:
  static constexpr size_t kUnderWayMax = 4;  // for each source
  // As Links::dial_source(). It must not call `done` before it returns.
  using Dial = std::function<void(const std::string& address, links::Links::OnSource done)>;
  explicit DialQueue(Dial dial) : dial_(std::move(dial)) {}

  // The dial is dropped if `wish` has ended when its turn comes.
  void add(const std::string& address, std::weak_ptr<void> wish, links::Links::OnSource done);

 private:
  struct Waiting {
    std::weak_ptr<void> wish;
    links::Links::OnSource done;
  };
  struct Source {
    size_t under_way = 0;
    std::deque<Waiting> waiting;
  };
  void go_on(const std::string& address, Source& source);

  const Dial dial_;
  std::mutex mutex_;
  std::map<std::string, Source> sources_;
};

}  // namespace caisson::mirror
