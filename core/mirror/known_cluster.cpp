// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/known_cluster.hpp"

#include <algorithm>

#include "core/config/client_config.hpp"

namespace caisson::mirror {

namespace {

// The files of version 0 may change, and a mirror of 0.2.0 passes a version on without its logs.
bool supersedes(const feed::ClusterNews& news, const feed::ClusterNews& known) {
  if (news.version != known.version) return news.version > known.version;
  return !news.logs.empty() && (known.logs.empty() || (news.version == 0 && news != known));
}

}  // namespace

void KnownCluster::take(const feed::ClusterNews& news, bool from_node) {
  if (news_ == nullptr || supersedes(news, *news_)) {
    ++changes_;
    news_ = std::make_shared<const feed::ClusterNews>(news);
    set_bans_(news.bans);
  }
  const auto is_node = [&](const std::string& address) {
    return std::ranges::count(news_->addresses, address) != 0;
  };
  uses_nodes_ = uses_nodes_ || from_node || std::ranges::any_of(sources_, is_node);
  if (!uses_nodes_) return;
  sources_.erase(
      std::remove_if(sources_.begin() + configured_count_, sources_.end(), std::not_fn(is_node)),
      sources_.end());
  for (const std::string& address : news_->addresses) {
    if (config::parse_address(address) && std::ranges::count(sources_, address) == 0)
      sources_.push_back(address);
  }
}

}  // namespace caisson::mirror
