// SPDX-License-Identifier: BSD-3-Clause
#include "tools/catalogue/catalogue_files.hpp"

#include "base/chance.hpp"
#include "base/clock.hpp"
#include "base/name_hash.hpp"
#include "base/text.hpp"
#include "core/catalogue/catalogue_format.hpp"
#include "core/catalogue/rules.hpp"
#include "core/engine/backup/engine_restore.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "tools/commands.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

namespace {

struct ClusterRecoverOptions {
  std::string configuration;
  bool accept_loss = false;
};

Exit run_cluster_recover(const ClusterRecoverOptions& options, bool json) {
  if (!options.accept_loss)
    return report_usage(
        "cluster recover gives up the changes of the catalogue that this node has missed. If its "
        "majority will not come back, confirm this with --i-accept-loss",
        json);
  const auto done =
      load_cluster_of_node(options.configuration).and_then([](const Cluster& cluster) {
        return recover_catalogue(cluster, cluster.node.value_or(EngineOptions{}));
      });
  if (!done) return report(done.error(), json);
  json ? print_json({{"ok", true}})
       : print_text(
             "this node alone votes on the catalogue now: start it, and run caisson member add for "
             "each other voter\n");
  return Exit::ok;
}

}  // namespace

Result<void> recover_catalogue(const Cluster& cluster, const EngineOptions& node) {
  const auto lock = engine::NodeLock::take(node.directory);
  const auto record = lock.and_then([&](const auto&) { return engine::read_own_record(node); });
  if (!record) return tl::unexpected(record.error());
  if (record->catalogue.node(node.replica) == nullptr)
    return fail(
        Code::not_found,
        formatted("replica {} has no catalogue, or was removed from it: choose another node",
                  node.replica));
  Cluster others = cluster;
  std::erase_if(others.replicas, [&](const ClusterReplica& it) { return it.id == node.replica; });
  for (const ReplicaReport& peer : ask_cluster_once(others)) {
    const auto its = peer.node.catalogue.value_or(monitoring::CatalogueStatus{});
    if (its.has_quorum)
      return fail(Code::exists, formatted("replica {} reaches a majority of the catalogue, so "
                                          "nothing has to be given up: start this node",
                                          peer.id));
    if (its.version > record->catalogue.version)
      return fail(Code::held,
                  formatted("replica {} has a newer catalogue: start this node for a moment, so "
                            "that it learns that one, and then run caisson cluster recover",
                            peer.id));
  }
  const uint64_t id = random_word() | 1;
  const auto wall_s = static_cast<uint64_t>(wall_clock_ns() / 1'000'000'000);
  return engine::write_record(
      node.directory,
      {node.replica, id, catalogue::after_recovery(record->catalogue, node.replica, id, wall_s)});
}

catalogue::Record restored_record(const EngineOptions& file, const Backup& backup,
                                  bool file_sizes) {
  constexpr uint64_t kOfAllFounders = 1;
  const catalogue::Catalogue& original = backup.catalogue;
  const catalogue::Catalogue draft = catalogue::draft_of(file);
  catalogue::Catalogue first{.cluster = draft.cluster,
                             .version = 1,
                             .formats = draft.formats,
                             .next_id = draft.next_id,
                             .administrators = original.administrators,
                             .refused = original.refused,
                             .usual_log = original.usual_log};
  for (const BackedUpLog& copied : backup.logs) {
    const catalogue::Log* const old = original.log(copied.name);
    const catalogue::Log* const own = draft.log(copied.name);
    const catalogue::Log was = old != nullptr ? *old : catalogue::Log{};
    catalogue::Log log{own != nullptr ? own->id : first.next_id++,
                       copied.name,
                       LogPhase::ready,
                       was.settings,
                       0,
                       was.entry_bytes_max,
                       was.rights};
    log.settings.nodes = {};
    log.settings.ring_bytes =
        std::max({copied.report.ring_bytes, engine::ring_bytes_for(copied.report),
                  own != nullptr && file_sizes ? own->settings.ring_bytes : 0});
    first.logs.push_back(std::move(log));
  }
  for (const catalogue::Log& log : original.logs) {
    if (log.phase == LogPhase::removed || first.log(log.name) == nullptr) first.note_end_of(log);
  }
  first.stamp = hash_of_name(catalogue::encode(first));  // the files may name other addresses
  first.nodes = draft.nodes;
  for (catalogue::Node& node : first.nodes) node.record_id = kOfAllFounders;
  return {file.replica, kOfAllFounders, std::move(first)};
}

void add_cluster_recover(Commands& commands) {
  const auto options = std::make_shared<ClusterRecoverOptions>();
  CLI::App* const command = commands.add(
      *commands.app.get_subcommand("cluster"), "recover",
      "the catalogue's majority is lost for good: go on with that of one stopped node",
      "  caisson cluster recover --config node.toml --i-accept-loss\n\n"
      "No log changes. member recover and standby promote do this, too, unless they get --log.\n",
      options, run_cluster_recover);
  command->add_option("--config", options->configuration, "the file of that node")->required();
  command->add_flag("--i-accept-loss", options->accept_loss,
                    "required: gives up the changes that this node has missed");
}

}  // namespace caisson::tools
