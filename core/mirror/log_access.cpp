// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/log_access.hpp"

#include <algorithm>

#include "core/catalogue/catalogue.hpp"

namespace caisson::mirror {

bool is_removed(const feed::ClusterNews& news, uint64_t log) {
  return log < news.next_log && std::ranges::count(news.logs, log, &feed::LogReaders::log) == 0;
}

void narrow_readers(std::vector<std::string>& readers, const feed::ClusterNews& news,
                    uint64_t log) {
  const auto listed = std::ranges::find(news.logs, log, &feed::LogReaders::log);
  if (listed == news.logs.end()) return;
  std::vector<std::string> allowed = listed->readers;
  allowed.insert(allowed.end(), news.administrators.begin(), news.administrators.end());
  if (catalogue::names(readers, "*")) {
    readers = std::move(allowed);
  } else {
    std::erase_if(readers,
                  [&](const std::string& name) { return !catalogue::names(allowed, name); });
  }
}

}  // namespace caisson::mirror
