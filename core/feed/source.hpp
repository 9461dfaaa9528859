// SPDX-License-Identifier: BSD-3-Clause
// One log of a member or of a mirror, as the mirrors that copy from it see it.
#pragma once

#include <functional>
#include <memory>

#include "core/archive/catalog.hpp"
#include "core/feed/feed_format.hpp"
#include "core/feed/roster.hpp"
#include "core/log/log_state.hpp"

namespace caisson::feed {

// The right of one mirror to read a ring one-sidedly. It ends with this object.
class Exposure {
 public:
  virtual ~Exposure() = default;
  // The words for that mirror. again: ask again soon · any other: it cannot have them.
  virtual Result<std::string> connect() = 0;
};

// A node or a mirror tells this to its mirrors, also when it refuses them a log.
struct Origin {
  // Null: there are none. Each change has a new address. Called before each frame, so it has to be
  // cheap.
  std::function<std::shared_ptr<const ClusterNews>()> cluster_news = [] {
    return std::shared_ptr<const ClusterNews>();
  };
  std::vector<uint64_t> path{};  // as in News: empty at a node
};

// For the thread that feeds mirrors.
class Source {
 public:
  virtual ~Source() = default;
  virtual const std::string& name() const = 0;
  virtual const log::LogState& state() const = 0;
  virtual const archive::Catalog* archive() const = 0;  // null: it has none
  virtual Position trimmed() const = 0;                 // as its readers see it
  virtual Result<void> serves() const = 0;
  virtual News news() const = 0;
  // Changes whenever the news are worth a State ahead of the heartbeat. Cheap.
  virtual uint64_t news_mark() const = 0;
  virtual bool leads() const = 0;
  virtual Roster& roster() const = 0;
  virtual bool exposable() const = 0;
  virtual Result<std::unique_ptr<Exposure>> expose(const std::string& reader) const = 0;
};

}  // namespace caisson::feed
