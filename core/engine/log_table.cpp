// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/log_table.hpp"

#include <algorithm>
#include <utility>

namespace caisson::engine {

void LogTable::add(std::unique_ptr<HostedLog> log) {
  const std::lock_guard lock(mutex_);
  present_.push_back(owned_.emplace_back(std::move(log)).get());
}

void LogTable::remove(const HostedLog& log) {
  const std::lock_guard lock(mutex_);
  std::erase(present_, &log);
}

std::vector<HostedLog*> LogTable::all() const {
  const std::lock_guard lock(mutex_);
  return present_;
}

std::vector<std::string> LogTable::names() const {
  std::vector<std::string> names;
  for (const HostedLog* const each : all()) names.push_back(each->log.name());
  return names;
}

std::string LogTable::listed() const {
  std::string text;
  for (const std::string& name : names()) text += (text.empty() ? "" : ", ") + name;
  return text;
}

template <class Matches>
HostedLog* LogTable::find_if(Matches matches) const {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find_if(present_, matches);
  return found != present_.end() ? *found : nullptr;
}

HostedLog* LogTable::find(std::string_view name) const {
  return find_if([&](const HostedLog* each) { return each->log.name() == name; });
}

HostedLog* LogTable::find(uint64_t id) const {
  return find_if([&](const HostedLog* each) { return each->log.options().id == id; });
}

}  // namespace caisson::engine
