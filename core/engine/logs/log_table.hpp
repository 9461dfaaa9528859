// SPDX-License-Identifier: BSD-3-Clause
// The logs of one engine, by name and by id.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace caisson::engine {

struct HostedLog;
using SharedLog = std::shared_ptr<HostedLog>;

// Any thread. After remove(), a log stays in memory until take_unused() gives it away.
class LogTable {
 public:
  // Precondition: no log of the table has its name or its id.
  void add(SharedLog log);
  void remove(const HostedLog& log);
  // The removed logs that nothing refers to, except mail and events of their pollers.
  std::vector<SharedLog> take_unused();

  // The logs of this moment, in the order of add().
  std::vector<SharedLog> all() const;
  std::vector<std::string> names() const;
  // Null: there is none.
  SharedLog find(std::string_view name) const;
  SharedLog find(uint64_t id) const;
  // The names, for a message.
  std::string listed() const;

 private:
  template <class Matches>
  SharedLog find_if(Matches matches) const;

  mutable std::mutex mutex_;  // guards both lists; pollers take it, so it is never held for long
  std::vector<SharedLog> removed_;
  std::vector<SharedLog> present_;
};

}  // namespace caisson::engine
