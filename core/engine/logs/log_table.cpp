// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/logs/log_table.hpp"

#include <algorithm>
#include <utility>

#include "core/engine/logs/hosted_log.hpp"

namespace caisson::engine {

void LogTable::add(SharedLog log) {
  const std::lock_guard lock(mutex_);
  present_.push_back(std::move(log));
}

void LogTable::remove(const HostedLog& log) {
  const std::lock_guard lock(mutex_);
  const auto found =
      std::ranges::find_if(present_, [&](const auto& each) { return each.get() == &log; });
  removed_.push_back(*found);
  present_.erase(found);
}

std::vector<SharedLog> LogTable::take_unused() {
  std::vector<SharedLog> unused;
  const std::lock_guard lock(mutex_);
  std::erase_if(removed_, [&](const SharedLog& each) {
    const bool goes = each.use_count() == 1 && !each->lent.load();
    if (goes) unused.push_back(each);
    return goes;
  });
  return unused;
}

std::vector<SharedLog> LogTable::all() const {
  const std::lock_guard lock(mutex_);
  return present_;
}

std::vector<std::string> LogTable::names() const {
  std::vector<std::string> names;
  for (const auto& each : all()) names.push_back(each->log.name());
  return names;
}

std::string LogTable::listed() const {
  std::string text;
  for (const std::string& name : names()) text += (text.empty() ? "" : ", ") + name;
  return text;
}

template <class Matches>
SharedLog LogTable::find_if(Matches matches) const {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find_if(present_, matches);
  return found != present_.end() ? *found : nullptr;
}

SharedLog LogTable::find(std::string_view name) const {
  return find_if([&](const SharedLog& each) { return each->log.name() == name; });
}

SharedLog LogTable::find(uint64_t id) const {
  return find_if([&](const SharedLog& each) { return each->log.options().id == id; });
}

}  // namespace caisson::engine
