// SPDX-License-Identifier: BSD-3-Clause
// The status of a node, as JSON.
#include <nlohmann/json.hpp>

#include "core/engine/engine_impl.hpp"
#include "core/links/utc.hpp"

namespace caisson::engine {

namespace {

// The used part of the ring: from the first entry held to the tail.
uint64_t used_bytes(const LogImpl& log) {
  const uint64_t tail = log.status().tail_end.value;
  log::EntryView first;
  if (log.state().read(log.state().trimmed() + 1, first) != Code::ok) return 0;
  const uint64_t begin = first.cursor.end.value - log::entry_bytes(first.payload.size());
  return tail > begin ? tail - begin : 0;
}

}  // namespace

// Null without TLS. `warning` is there if a certificate ends soon.
nlohmann::json EngineImpl::certificates_json() const {
  const auto ends = closed() ? std::nullopt : links_->certificate_ends();
  if (!ends) return nullptr;
  nlohmann::json json{{"ends", utc_text(ends->own)}, {"authority_ends", utc_text(ends->authority)}};
  const std::string text = ending_text(ends->first(), std::chrono::system_clock::now());
  if (!text.empty()) json["warning"] = text;
  return json;
}

std::string EngineImpl::status_json() const {
  nlohmann::json pollers = nlohmann::json::array();
  for (size_t i = 0; i < pollers_.size(); ++i) {
    const Poller& poller = *pollers_[i];
    const BatcherCounts sent = poller.outgoing().counts();
    pollers.push_back({{"index", i},
                       {"inline", poller.runs_inline()},
                       {"core", placement_.seats[i].core},
                       {"pinned", placement_.seats[i].core >= 0},
                       {"running_on", poller.running_on()},
                       {"numa_node", placement_.seats[i].numa_node},
                       {"idle", std::string(name(options_.idle))},
                       {"priority", options_.poller_priority},
                       {"control_messages", sent.messages},
                       {"control_frames", sent.frames},
                       {"seals", sent.seals},
                       {"seal_frames", sent.seal_frames},
                       {"turns", poller.turns()},
                       {"borrowed_turns", poller.borrowed_turns()},
                       {"naps", poller.naps()}});
  }
  nlohmann::json logs = nlohmann::json::array();
  for (const auto& log : logs_) {
    nlohmann::json status = nlohmann::json::parse(log->status_json());
    status["numa_node"] = memory_nodes_[log->index()];
    status["used_bytes"] = closed() ? 0 : used_bytes(*log);
    logs.push_back(std::move(status));
  }
  nlohmann::json links = nlohmann::json::object();
  nlohmann::json peers = nlohmann::json::array();
  for (const PeerOptions& peer : options_.peers) {
    peers.push_back(
        {{"id", peer.id.value}, {"host", peer.host}, {"port", peer.port}, {"spare", peer.spare}});
    if (peer.id == options_.replica) continue;
    links[std::to_string(peer.id.value)] = !closed() && links_->up(peer.id) ? "up" : "down";
  }
  std::vector<std::string> problems = fabric_->problems();
  nlohmann::json differences = nlohmann::json::array();
  for (const Difference& each : closed() ? std::vector<Difference>() : links_->differences()) {
    problems.push_back(describe(each, options_.replica));
    differences.push_back({{"replica", each.peer.value},
                           {"key", each.key},
                           {"here", each.ours},
                           {"there", each.theirs}});
  }
  const nlohmann::json json = {{"version", std::string(version())},
                               {"cluster", to_hex(options_.cluster)},
                               {"replica", options_.replica.value},
                               {"closed", closed()},
                               {"directory", options_.directory},
                               {"port", options_.listen_port},
                               {"tls", options_.tls.enabled},
                               {"certificates", certificates_json()},
                               {"fabric", std::string(name(options_.fabric))},
                               {"adapter", adapter_site_.name},
                               {"adapter_numa_node", adapter_site_.numa_node},
                               {"adapter_fault", fabric_->fault()},
                               {"persistence", std::string(name(options_.persistence))},
                               {"clock", Clock::instance().invariant() ? "tsc" : "kernel"},
                               {"cores_allowed", placement_.cores_allowed},
                               {"numa_nodes", placement_.numa_nodes},
                               {"warning", placement_.warning},
                               {"pollers", pollers},
                               {"links", links},
                               {"peers", peers},
                               {"problems", problems},
                               {"differences", differences},
                               {"express",
                                {{"sent", direct_messages_->sent()},
                                 {"received", direct_messages_->received()},
                                 {"refused", direct_messages_->refused()}}},
                               {"logs", logs}};
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace caisson::engine
