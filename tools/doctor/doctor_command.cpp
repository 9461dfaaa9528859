// SPDX-License-Identifier: BSD-3-Clause
#include <cstdio>

#include "core/config/needed_parts.hpp"
#include "core/engine/files/ownership.hpp"
#include "tools/commands.hpp"
#include "tools/doctor/doctor.hpp"
#include "tools/doctor/doctor_times.hpp"
#include "tools/doctor/doctor_verbs.hpp"
#include "tools/shared/certificates.hpp"
#include "tools/shared/command.hpp"

namespace caisson::tools {

namespace {

struct DoctorOptions {
  std::string directory = "/dev/shm";
  std::string configuration;
  bool strict = false;
};

std::string_view level_name(Finding::Level level) {
  switch (level) {
    case Finding::Level::ok: return "ok";
    case Finding::Level::note: return "note";
    case Finding::Level::warn: return "warn";
  }
  return "warn";
}

// A node's data directory, or its nearest parent that exists.
std::filesystem::path home_of_data(std::filesystem::path directory) {
  std::error_code error;
  while (directory.has_relative_path() && !std::filesystem::is_directory(directory, error)) {
    directory = directory.parent_path();
  }
  return directory;
}

// Judges what `node` needs of this build, of its files, and of an adapter.
void examine_needs(std::vector<Finding>& findings, const EngineOptions& node,
                   const std::filesystem::path& directory) {
  if (const auto parts = config::expect_parts_for(node); !parts)
    findings.push_back(
        {"this build", Finding::Level::warn, "cannot run the node", parts.error().message});
  if (const auto foreign = engine::find_foreign_files(node))
    findings.push_back({"owner of the data", Finding::Level::warn, foreign->found, foreign->cure});
  if constexpr (kWithRdma) {
    if (node.fabric != FabricKind::verbs) return;
    findings.push_back(own_adapter_finding(node.verbs));
    findings.push_back(rings_finding(node, pinning_here(directory)));
  }
}

Exit run_doctor(const DoctorOptions& options, bool json) {
  const bool by_hand = !options.configuration.empty();
  const auto cluster =
      by_hand ? load_cluster_of_file(options.configuration) : load_cluster(options.directory);
  if (by_hand && !cluster) return report(cluster.error(), json);
  const bool has_data = by_hand && !cluster->node->directory.empty();  // a client has none
  const std::filesystem::path directory(has_data ? home_of_data(cluster->node->directory)
                                                 : std::filesystem::path(options.directory));
  std::error_code error;
  if (!std::filesystem::is_directory(directory, error)) {
    return report({Code::not_found, "'" + options.directory +
                                        "' is no directory: make it, or name another one with "
                                        "--dir"},
                  json);
  }
  std::vector<Finding> findings = examine(directory);
  if (cluster && cluster->persistence == PersistenceMode::disk) {
    std::erase_if(findings, [](const Finding& one) {
      return one.subject == "persistence domain" || one.subject.ends_with("(RemoveIPC)");
    });
  }
  examine_times(findings, directory, has_data ? &*cluster->node : nullptr);
  if (has_data) examine_needs(findings, *cluster->node, directory);
  const bool on_dpdk = by_hand && cluster->node->fabric == FabricKind::dpdk;
  examine_dpdk(findings, on_dpdk ? &cluster->node->dpdk : nullptr);
  if (cluster) {
    examine_certificates(findings, *cluster);
  } else if (cluster.error().code != Code::not_found) {
    findings.push_back({"cluster", Finding::Level::warn, cluster.error().message,
                        "commands cannot find the replicas without it"});
  }
  Json list = Json::array();
  uint64_t warnings = 0;
  for (const Finding& finding : findings) {
    if (finding.level == Finding::Level::warn) ++warnings;
    Json row{{"subject", finding.subject},
             {"level", level_name(finding.level)},
             {"found", finding.found}};
    if (!finding.cure.empty()) row["cure"] = finding.cure;
    list.push_back(row);
    if (json) continue;
    std::printf("%-4s  %s: %s\n", std::string(level_name(finding.level)).c_str(),
                finding.subject.c_str(), finding.found.c_str());
    if (!finding.cure.empty()) std::printf("      %s\n", finding.cure.c_str());
  }
  if (json) print_json({{"ok", true}, {"warnings", warnings}, {"findings", list}});
  return options.strict && warnings > 0 ? Exit::missed : Exit::ok;
}

}  // namespace

void add_doctor(Commands& commands) {
  auto options = std::make_shared<DoctorOptions>();
  CLI::App* command =
      commands.add(commands.app, "doctor", "examine this machine, and name the remedies",
                   "  caisson doctor\n"
                   "  caisson doctor --dir /mnt/pmem0 --json\n"
                   "  caisson doctor --config node.toml\n",
                   options, run_doctor);
  CLI::Option* const directory =
      command->add_option("--dir", options->directory, "the directory for regions")
          ->capture_default_str();
  command->add_option("--config", options->configuration, "instead of --dir: the file of a node")
      ->type_name("FILE")
      ->excludes(directory);
  command->add_flag("--strict", options->strict, "a warning is a failure: exit code 24");
}

}  // namespace caisson::tools
