// SPDX-License-Identifier: BSD-3-Clause
// Finds the rights in one log, or its removal, in the news of a cluster (R52).
#pragma once

#include "core/feed/feed_format.hpp"

namespace caisson::mirror {

// For news that list the logs.
bool is_removed(const feed::ClusterNews& news, uint64_t log);
// Drops the clients that may not read the log. It adds none.
void narrow_readers(std::vector<std::string>& readers, const feed::ClusterNews& news, uint64_t log);

}  // namespace caisson::mirror
