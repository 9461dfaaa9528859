// SPDX-License-Identifier: BSD-3-Clause
// The fields of the status. Its JSON and docs/reference/status.md are made from this table, so a
// new field is a member in caisson/status.hpp and one row here. A released row never changes its
// name or form.
#pragma once

#include "core/client/status_fields_of_log.hpp"

namespace caisson::client::status_table {

template <class Visit>
void fields(Of<PollerStatus> /*type*/, Visit&& field) {
  using S = PollerStatus;
  field("index", &S::index, kAlways, "its number in the node");
  field("inline", &S::runs_inline, kAlways, "true: it runs on the application's thread");
  field("core", &S::core, kAlways, "the core to which it is pinned; -1: none");
  field("pinned", &S::pinned, kAlways, "true: it has such a core");
  field("running_on", &S::running_on, kAlways, "the core on which it ran lately; -1: not known");
  field("numa_node", &S::numa_node, kAlways, "of its core; -1: not known");
  field("idle", &S::idle, kAlways, "the value of `poller.idle`");
  field("priority", &S::priority, kAlways, "the value of `poller.priority`");
  field("turns", &S::turns, kAlways, "that it has taken");
  field("borrowed_turns", &S::borrowed_turns, kAlways,
        "turns that another thread has run in its place");
  field("naps", &S::naps, kAlways, "its waits of any length");
  field("control_messages", &S::control_messages, kAlways, "that it has sent");
  field("control_frames", &S::control_frames, kAlways, "the frames that carried them");
  field("seals", &S::seals, kAlways, "among these messages");
  field("seal_frames", &S::seal_frames, kAlways, "the frames that carried a seal");
}

template <class Visit>
void fields(Of<PeerStatus> /*type*/, Visit&& field) {
  using S = PeerStatus;
  field("id", &S::id, kAlways, "of its replicas");
  field("host", &S::host, kAlways, "as configured");
  field("port", &S::port, kAlways, "as configured");
  field("spare", &S::spare, kAlways, "true: it is no founder");
  field("unheard_ms", &S::unheard_ms, kIfSet,
        "the time since its last report, which comes each second");
  field("suspected_ms", &S::suspected_ms, kIfSet,
        "how long it has been suspected; 0: its heartbeats arrive");
  field("loses_full_frames", &S::loses_full_frames, kIfSet,
        "true: small frames reach it, and full-sized probes do not");
  field("link_problem", &S::link_problem, kIfSet, "why the control link to it is down");
  field("twin", &S::twin, kIfSet,
        "the address of a second process that runs as this replica, and is refused");
  field("site", &S::site, kIfSet, "as configured");
}

template <class Visit>
void fields(Of<CertificateStatus> /*type*/, Visit&& field) {
  using S = CertificateStatus;
  field("ends", &S::ends, kAlways, "when the node's certificate ends, in UTC");
  field("authority_ends", &S::authority_ends, kAlways, "when the authority's ends");
  field("warning", &S::warning, kIfSet, "one of them ends within 30 days");
  field("left_s", &S::left_s, kIfSet,
        "the seconds until the first of them ends; negative afterwards");
  field("unusable", &S::unusable, kIfSet,
        "why the present files cannot be used. The old ones stay in force, but a restart fails");
}

template <class Visit>
void fields(Of<DifferenceStatus> /*type*/, Visit&& field) {
  using S = DifferenceStatus;
  field("replica", &S::replica, kAlways, "the other node");
  field("key", &S::key, kAlways, "of the setting");
  field("here", &S::here, kAlways, "the value of this node");
  field("there", &S::there, kAlways, "that of the other node");
}

template <class Visit>
void fields(Of<DirectMessageStatus> /*type*/, Visit&& field) {
  using S = DirectMessageStatus;
  field("sent", &S::sent, kAlways, "by this node");
  field("received", &S::received, kAlways, "by this node");
  field("refused", &S::refused, kAlways,
        "those of an earlier link, or of a sender without the key");
}

template <class Visit>
void fields(Of<ClientsStatus> /*type*/, Visit&& field) {
  using S = ClientsStatus;
  field("connected", &S::connected, kAlways, "now");
  field("max", &S::max, kAlways,
        "the most that it takes, apart from a reserve for commands and nodes");
  field("refused", &S::refused, kAlways, "connections that were refused at this limit");
}

template <class Visit>
void fields(Of<CatalogueStatus> /*type*/, Visit&& field) {
  using S = CatalogueStatus;
  field("version", &S::version, kAlways,
        "the newest one that the node knows. Its rights are in force");
  field("applied", &S::applied, kAlways,
        "the version that its logs and peers have been made to match");
  field("has_quorum", &S::has_quorum, kAlways,
        "true: it reaches a majority, so the cluster can change");
  field("problems", &S::problems, kAlways, "each with its fix");
}

template <class Visit>
void fields(Of<Trouble> /*type*/, Visit&& field) {
  using S = Trouble;
  field("cause", &S::cause, kAlways, "one of [these words](../operate/health.md#causes)");
  field("replica", &S::replica, kAlways, "the node that has it; 0: a whole log");
  field("log", &S::log, kAlways, "the log that has it; empty: a whole node");
  field("what", &S::what, kAlways, "what is wrong, for people");
  field("cure", &S::cure, kAlways, "what to do; empty: `what` says it");
}

template <class Visit>
void fields(Of<LogHealth> /*type*/, Visit&& field) {
  using S = LogHealth;
  field("name", &S::name, kAlways, "of the log");
  field("level", &S::level, kAlways, "`green`, `amber` or `red`");
  field("leader", &S::leader, kAlways, "0: none");
  field("takes_appends", &S::takes_appends, kAlways, "false: the level is red");
  field("survives", &S::survives, kAlways, "so many more voters may fail, and the log goes on");
  field("in_step", &S::in_step, kAlways, "the members that take entries, and could vote");
  field("awaited", &S::awaited, kAlways, "the other members");
}

template <class Visit>
void fields(Of<Health> /*type*/, Visit&& field) {
  using S = Health;
  field("level", &S::level, kAlways, "`green`, `amber` or `red`: the worst of the logs and nodes");
  field("logs", &S::logs, kAlways, "each log");
  field("troubles", &S::troubles, kAlways, "why the level is not green");
}

template <class Visit>
void fields(Of<NodeStatus> /*type*/, Visit&& field) {
  using S = NodeStatus;
  field("version", &S::version, kAlways, "its release");
  field("cluster", &S::cluster, kAlways, "the id of its cluster");
  field("replica", &S::replica, kAlways, "its id");
  field("closed", &S::closed, kAlways, "true: its engine is closed");
  field("directory", &S::directory, kAlways, "of its data");
  field("port", &S::port, kAlways, "on which it listens");
  field("tls", &S::tls, kAlways, "true: its links are encrypted");
  field("certificates", &S::certificates, kAlways, "null without TLS");
  field("fabric", &S::fabric, kAlways, "the value of `node.fabric`");
  field("adapter", &S::adapter, kAlways, "the name of its network adapter; empty: none");
  field("adapter_numa_node", &S::adapter_numa_node, kAlways, "of that adapter; -1: not known");
  field("adapter_fault", &S::adapter_fault, kAlways,
        "why it cannot use the adapter; empty: it can");
  field("persistence", &S::persistence, kAlways, "the value of `node.persistence`");
  field("clock", &S::clock, kAlways, "`tsc` or `kernel`");
  field("cores_allowed", &S::cores_allowed, kAlways, "the cores on which it may run");
  field("numa_nodes", &S::numa_nodes, kAlways, "of its machine");
  field("warning", &S::warning, kAlways, "about the placement of its pollers; empty: none");
  field("pollers", &S::pollers, kAlways, "its pollers");
  field("peers", &S::peers, kAlways, "all nodes of the configuration, itself included");
  field("links", &S::links, kAlways, "for the id of each other node: `up` or `down`");
  field("problems", &S::problems, kAlways, "what keeps it from working with another node");
  field("differences", &S::differences, kAlways,
        "the [settings that differ](../operate/runbook.md#the-settings-of-nodes-differ) from those "
        "of "
        "another node");
  field("express", &S::express, kAlways, "control messages that went through shared memory");
  field("fabric_address", &S::fabric_address, kIfSet, "its `dpdk.address`, without the prefix");
  field("clients", &S::clients, kIfSet, "the connections of clients");
  field("health", &S::health, kIfSet,
        "the [health](../operate/health.md) of the cluster, as this node judges it");
  field(
      "ready", &S::ready, kIfSet,
      "true: each log has a leader, and this node is in sync in each log of which it is a member");
  field("catalogue", &S::catalogue, kIfSet, "once the cluster has one");
  field("logs", &S::logs, kAlways, "its replicas");
}

}  // namespace caisson::client::status_table
