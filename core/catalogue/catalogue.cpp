// SPDX-License-Identifier: BSD-3-Clause
#include "core/catalogue/catalogue.hpp"

#include <algorithm>
#include <array>

#include "base/text.hpp"
#include "core/config/config.hpp"

namespace caisson::catalogue {

namespace {

// Far above the ids in files, because a directory may still have a log that its file has dropped.
constexpr uint64_t kFirstCreatedId = 1001;
constexpr std::string_view kClientPrefix = "client:";
constexpr std::string_view kClientOfCommands = "cli";  // that of `cluster init`

template <class Item, class Matches>
const Item* first_of(const std::vector<Item>& items, Matches matches) {
  const auto found = std::ranges::find_if(items, matches);
  return found != items.end() ? &*found : nullptr;
}

bool operates_all_logs(const Catalogue& catalogue, std::string_view client) {
  return std::ranges::all_of(catalogue.logs,
                             [&](const Log& log) { return names(log.rights.operators, client); });
}

}  // namespace

bool Log::is_open_to_all() const { return names(rights.operators, "*"); }

const Node* Catalogue::node(ReplicaId id) const {
  return first_of(nodes, [&](const Node& it) { return it.id == id && it.part != Part::removed; });
}

const Log* Catalogue::log(std::string_view name) const {
  return first_of(logs,
                  [&](const Log& it) { return it.phase != LogPhase::removed && it.name == name; });
}

const Log* Catalogue::log(uint64_t id) const {
  return first_of(logs, [&](const Log& it) { return it.id == id; });
}

const Receipt* Catalogue::receipt(uint64_t request) const {
  return first_of(receipts, [&](const Receipt& it) { return it.request == request; });
}

ReplicaSet Catalogue::nodes_that_are(Part part) const {
  ReplicaSet set;
  for (const Node& each : nodes) {
    if (each.part == part) set.add(each.id);
  }
  return set;
}

ReplicaSet Catalogue::all_nodes() const {
  ReplicaSet set;
  for (const Node& each : nodes) set.add(each.id);
  return set - nodes_that_are(Part::removed);
}

ReplicaSet Catalogue::hosts_of(const Log& log) const {
  return log.settings.nodes.empty() ? all_nodes() : all_nodes() & log.settings.nodes;
}

bool Catalogue::is_deleted(uint64_t log) const {
  return std::ranges::any_of(deleted,
                             [&](IdRange ids) { return ids.first <= log && log <= ids.last; });
}

std::string Catalogue::listed() const {
  std::string text;
  for (const Log& each : logs) {
    if (each.phase != LogPhase::removed) text += (text.empty() ? "" : ", ") + each.name;
  }
  return text;
}

config::Bans Catalogue::bans() const {
  config::Bans all;
  for (const std::string& who : refused) {
    if (who != kNewLogsClosed) all.push_back({who, ""});
  }
  for (const Node& each : nodes) {
    if (each.part == Part::removed || !each.key.empty())
      all.push_back({formatted("node:{}", each.id), each.part == Part::removed ? "" : each.key});
  }
  return all;
}

bool Catalogue::opens_new_logs() const {
  return std::ranges::count(refused, kNewLogsClosed) == 0 &&
         std::ranges::all_of(logs, &Log::is_open_to_all);
}

void Catalogue::note_end_of(const Log& log) {
  if (log.is_open_to_all() || std::ranges::count(refused, kNewLogsClosed) != 0) return;
  refused.emplace_back(kNewLogsClosed);
  std::ranges::sort(refused);
}

const std::vector<std::string>& known_formats() {
  static const auto* const kFormats =
      new std::vector<std::string>{"catalogue 1", "named entries", "time marks"};
  return *kFormats;
}

std::string unique_name(const Log& log) { return formatted("{}.{}", log.name, log.id); }

std::string_view without_id(std::string_view log) { return log.substr(0, log.find('.')); }

std::string_view name_of(Part part) {
  static constexpr std::array kNames{"spare", "voter", "standby", "given_up", "removed"};
  return kNames.at(static_cast<size_t>(part));
}

std::string_view name_of(LogPhase phase) {
  static constexpr std::array kNames{"ready", "creating", "removed"};
  return kNames.at(static_cast<size_t>(phase));
}

std::string text_of(ReplicaSet replicas) {
  std::string text;
  for_each(replicas,
           [&](ReplicaId id) { text += formatted("{} {}", text.empty() ? "" : ",", id); });
  return (replicas.count() == 1 ? "replica" : "replicas") + text;
}

bool names(const std::vector<std::string>& list, std::string_view client) {
  return std::ranges::any_of(list,
                             [&](const std::string& it) { return it == client || it == "*"; });
}

LogRights spelt_out(LogRights of_file) {
  if (of_file == LogRights{}) of_file.operators = {"*"};
  for (auto* const list : {&of_file.readers, &of_file.appenders, &of_file.operators}) {
    std::ranges::sort(*list);
    list->erase(std::unique(list->begin(), list->end()), list->end());
  }
  return of_file;
}

LogRights rights_in(const Catalogue& catalogue, const Log& log) {
  LogRights rights = log.rights;
  std::ranges::copy(catalogue.administrators, std::back_inserter(rights.operators));
  return rights;
}

std::string_view client_in(const config::Holder& caller) {
  const std::string_view who = caller.who;
  return who.starts_with(kClientPrefix) ? who.substr(kClientPrefix.size()) : std::string_view();
}

bool administers(const Catalogue& catalogue, const config::Holder& caller) {
  const std::string_view client = client_in(caller);
  if (client.empty() || caller.scope == config::Scope::authority) return true;
  return caller.scope != config::Scope::read && names(catalogue.administrators, client);
}

bool may_change(const Catalogue& catalogue, const config::Holder& caller) {
  if (administers(catalogue, caller)) return true;
  return catalogue.version == 0 && caller.key.empty() &&
         operates_all_logs(catalogue, client_in(caller));
}

Catalogue draft_of(const EngineOptions& file) {
  Catalogue draft{.cluster = config::to_hex(file.cluster),
                  .formats = known_formats(),
                  .next_id = kFirstCreatedId};
  for (const PeerOptions& peer : file.peers) {
    draft.nodes.push_back({peer.id, peer.host, peer.port, peer.site, peer.round_trip_us,
                           peer.spare ? Part::spare : Part::voter});
  }
  std::ranges::sort(draft.nodes, {}, &Node::id);
  for (const LogOptions& log : file.logs) {
    const LogSettings settings{log.ring_bytes,      log.quorum,           log.commit_quorum,
                               log.retention_bytes, log.retention_age_ms, !log.archive.empty()};
    draft.logs.push_back({log.id, log.name, LogPhase::ready, settings, log.segment_bytes,
                          log.entry_bytes_max, spelt_out(log.rights)});
    draft.next_id = std::max(draft.next_id, log.id + 1);
  }
  if (!file.logs.empty()) draft.usual_log = file.logs.front().name;
  if (operates_all_logs(draft, kClientOfCommands))
    draft.administrators.emplace_back(kClientOfCommands);
  return draft;
}

std::string difference(const Log& a, const Log& b) {
  const LogSettings &one = a.settings, &other = b.settings;
  const std::array<std::pair<const char*, bool>, 10> keys{
      {{"id", a.id == b.id},
       {"ring_bytes", one.ring_bytes == other.ring_bytes},
       {"entry_bytes_max", a.entry_bytes_max == b.entry_bytes_max},
       {"quorum", one.quorum == other.quorum},
       {"commit_quorum", one.commit_quorum == other.commit_quorum},
       {"retention_bytes", one.retention_bytes == other.retention_bytes},
       {"retention_age", one.retention_age_ms == other.retention_age_ms},
       {"readers", a.rights.readers == b.rights.readers},
       {"appenders", a.rights.appenders == b.rights.appenders},
       {"operators", a.rights.operators == b.rights.operators}}};
  std::string text;
  for (const auto& [key, same] : keys) {
    if (!same) text += formatted("{}{}", text.empty() ? "" : ", ", key);
  }
  return text.empty() ? text : formatted("{} of log '{}'", text, a.name);
}

std::string difference(const Catalogue& a, const Catalogue& b) {
  if (a.all_nodes() != b.all_nodes()) return "the list of [[peer]]";
  for (const Log& log : a.logs) {
    const Log* const other = b.log(log.name);
    if (other == nullptr || a.logs.size() != b.logs.size()) return "the list of [[log]]";
    if (std::string keys = difference(log, *other); !keys.empty()) return keys;
  }
  return "";
}

}  // namespace caisson::catalogue
