// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/node_settings.hpp"

#include <set>

#include "core/config/config.hpp"
#include "core/engine/log_backend.hpp"
#include "transport/fabric_traits.hpp"

namespace caisson::engine {

namespace {

std::string list_of(ReplicaSet set) {
  std::string text;
  for_each(set,
           [&](ReplicaId id) { text += (text.empty() ? "" : ", ") + std::to_string(id.value); });
  return "[" + text + "]";
}

std::string quorum_setting(const LogOptions& log) {
  if (log.quorum == Quorums::flexible)
    return "\"flexible\" with " + std::to_string(log.commit_quorum);
  return log.quorum == Quorums::all ? "\"all\"" : "\"majority\"";
}

}  // namespace

NodeSettings::NodeSettings(const EngineOptions& options,
                           const std::vector<std::unique_ptr<LogImpl>>& logs)
    : options_(options), logs_(logs) {
  for (const auto& log : logs) {
    const auto superblock = log->region().read_superblock().and_then(
        [](const auto& bytes) { return log::decode_superblock(bytes); });
    founded_at_.push_back(superblock ? superblock->founded_at : Position{});
  }
}

// The founders of a log have to begin with the same entries. Later, views name the members, and
// `spare` means nothing. True: this replica has seen no leader of the log yet.
bool NodeSettings::add_founding(const LogImpl& log, const std::string& prefix,
                                Settings& settings) const {
  const Position founded_at = founded_at_[log.index()];
  log::EntryView first;
  const bool held = log.state().read(founded_at, first) == Code::ok;
  const auto view = held ? log::decode_view(first.payload) : std::nullopt;
  const bool founding = view && log.state().committed() == founded_at;
  settings[prefix + ".founders"] = {list_of(view ? view->voters : voters_of(options_)), founding};
  if (!view) return false;
  // The chain also covers the history and the trim point of the backup.
  settings[prefix + std::string(kBackupKeyEnd)] = {
      founded_at == Position{1}
          ? "none"
          : "the one through position " + std::to_string(founded_at.value - 1) + " (checksum " +
                std::to_string(first.header.chain) + ")"};
  return founding;
}

Settings NodeSettings::operator()() const {
  const auto in_quotes = [](std::string_view text) { return '"' + std::string(text) + '"'; };
  Settings settings{{"node.fabric", {in_quotes(name(options_.fabric))}}};
  std::set<std::string> names;
  bool founding = false;
  for (const auto& log : logs_) {
    const LogOptions& of = log->options();
    const std::string prefix = "log[" + of.name + "]";
    settings["log[id = " + std::to_string(of.id) + "].name"] = {in_quotes(of.name)};
    settings[prefix + ".id"] = {std::to_string(of.id)};
    settings[prefix + ".ring_bytes"] = {bytes_text(of.ring_bytes)};
    settings[prefix + ".quorum"] = {quorum_setting(of)};
    if (transport::traits_of(options_.fabric).shared_memory)
      settings[prefix + ".segment_bytes"] = {bytes_text(of.segment_bytes)};
    founding = add_founding(*log, prefix, settings) || founding;
    names.insert(of.name);
  }
  // A log needs all of its founders. A node that joins later may have only some of the logs.
  if (voters_of(options_).has(options_.replica)) {
    std::string all;
    for (const std::string& each : names) all += (all.empty() ? "" : ", ") + in_quotes(each);
    settings["logs"] = {"[" + all + "]", founding};
  }
  return settings;
}

}  // namespace caisson::engine
