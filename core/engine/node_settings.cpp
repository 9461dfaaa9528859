// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/node_settings.hpp"

#include <set>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/config/sites.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/engine/logs/hosted_log.hpp"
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
  if (log.quorum == Quorums::flexible) return formatted("\"flexible\" with {}", log.commit_quorum);
  return log.quorum == Quorums::all ? "\"all\"" : "\"majority\"";
}

// The founders of a log have to begin with the same entries. Later, views name the members, and
// `spare` means nothing. True: this replica has seen no leader of the log yet.
bool add_founding(const EngineOptions& options, const LogImpl& log, const std::string& prefix,
                  links::Settings& settings) {
  const Position founded_at = log.parts().founded_at;
  log::EntryView first;
  const bool held = log.state().read(founded_at, first) == Code::ok;
  const auto view = held ? log::decode_view(first.payload) : std::nullopt;
  const bool founding = view && log.state().committed() == founded_at;
  settings[prefix + ".founders"] = {list_of(view ? view->voters : voters_of(options)), founding};
  if (!view) return false;
  // The chain also covers the history and the trim point of the backup.
  settings[prefix + std::string(links::kBackupKeyEnd)] = {
      founded_at == Position{1} ? "none"
                                : formatted("the one through position {} (checksum {})",
                                            founded_at.value - 1, first.header.chain)};
  return founding;
}

}  // namespace

links::Settings settings_of(const EngineOptions& options, const LogTable& logs, ReplicaId peer,
                            bool has_catalogue) {
  if (!others_of(options).has(peer)) return {};  // it brings a catalogue that names it
  const auto in_quotes = [](std::string_view text) { return '"' + std::string(text) + '"'; };
  const bool far = config::far_peers_of(options).has(peer);
  links::Settings settings{
      {"peer.site", {far ? "not that of the other node" : "that of the other node"}}};
  if (!far) settings["node.fabric"] = {in_quotes(config::name(options.fabric))};
  // One copy in memory would count for a quorum whose entries have to be on disks. A spare at
  // another site has no vote, unless an operator gives it one.
  const ReplicaSet founders = has_catalogue ? ReplicaSet{} : voters_of(options);
  if (!far || (founders.has(peer) && founders.has(options.replica))) {
    settings["node.persistence"] = {in_quotes(config::name(options.persistence)),
                                    options.persistence == PersistenceMode::disk};
  }
  std::set<std::string> names;
  bool founding = false;
  for (const auto& each : logs.all()) {
    const LogOptions& of = each->log.options();
    // The two nodes may know different versions, and need this link to learn the newer one.
    if (has_catalogue) {
      links::Settings own;
      add_founding(options, each->log, "", own);
      if (const auto backup = own.find(std::string(links::kBackupKeyEnd)); backup != own.end())
        settings[formatted("log[id = {}]{}", of.id, links::kBackupKeyEnd)] = backup->second;
      continue;
    }
    const std::string prefix = "log[" + of.name + "]";
    settings[formatted("log[id = {}].name", of.id)] = {in_quotes(of.name)};
    settings[prefix + ".id"] = {std::to_string(of.id)};
    settings[prefix + ".ring_bytes"] = {config::bytes_text(of.ring_bytes)};
    settings[prefix + ".quorum"] = {quorum_setting(of)};
    if (transport::traits_of(options.fabric).shared_memory && !far)
      settings[prefix + ".segment_bytes"] = {config::bytes_text(of.segment_bytes)};
    founding = add_founding(options, each->log, prefix, settings) || founding;
    names.insert(of.name);
  }
  // A log needs all of its founders. A node that joins later may have only some of the logs.
  if (founders.has(options.replica)) {
    std::string all;
    for (const std::string& each : names) all += (all.empty() ? "" : ", ") + in_quotes(each);
    settings["logs"] = {"[" + all + "]", founding};
  }
  return settings;
}

}  // namespace caisson::engine
