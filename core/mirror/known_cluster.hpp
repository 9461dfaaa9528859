// SPDX-License-Identifier: BSD-3-Clause
// The newest ClusterNews that any log of a mirror has got, and the sources that follow from them.
// For the thread of the Feeder.
#pragma once

#include <functional>
#include <memory>

#include "core/feed/feed_format.hpp"

namespace caisson::mirror {

class KnownCluster {
 public:
  KnownCluster(std::vector<std::string> sources, std::function<void(const config::Bans&)> set_bans)
      : configured_count_(std::ssize(sources)),
        set_bans_(std::move(set_bans)),
        sources_(std::move(sources)) {}

  void take(const feed::ClusterNews& news, bool from_node);
  const std::shared_ptr<const feed::ClusterNews>& news() const { return news_; }  // may be null
  uint64_t changes() const { return changes_; }                                   // of news()
  // The configured sources. If a node is among them, the other nodes follow.
  const std::vector<std::string>& sources() const { return sources_; }

 private:
  const ptrdiff_t configured_count_;
  const std::function<void(const config::Bans&)> set_bans_;
  std::vector<std::string> sources_;
  std::shared_ptr<const feed::ClusterNews> news_;
  uint64_t changes_ = 0;
  bool uses_nodes_ = false;
};

}  // namespace caisson::mirror
