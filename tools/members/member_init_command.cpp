// SPDX-License-Identifier: BSD-3-Clause
// `member init`: writes the directory of a further node beside those of `cluster init`, and enters
// the node in the catalogue. Until that is done the directory is unfinished/node-N, and a
// repetition goes on with its key.
#include <algorithm>
#include <cstdio>

#include "base/files.hpp"
#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "tools/catalogue/catalogue_client.hpp"
#include "tools/cluster/init_files.hpp"
#include "tools/commands.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/status.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;

struct MemberInitOptions {
  std::string directory;
  std::string host;
  unsigned replaces = 0;
  std::string site;
  std::string like;
  std::string fabric_address;
  double timeout_s = 60;

  fs::path client_file() const { return fs::path(directory) / "client/client.toml"; }
  fs::path home(ReplicaId id, const std::string& below = "") const {
    return fs::path(directory) / below / formatted("node-{}", id);
  }
  fs::path draft(ReplicaId id) const { return home(id, "unfinished"); }
};

// An id is used again only once all have been used.
Result<ReplicaId> id_for(const MemberInitOptions& options, const catalogue::Catalogue& known,
                         const config::NodeAddress& address) {
  if (options.replaces != 0) return id_of(options.replaces);
  for (const catalogue::Node& node : known.nodes) {
    if (node.part == catalogue::Part::removed || node.host != address.host ||
        node.port != address.port)
      continue;
    if (engine::file_exists(options.draft(node.id))) return node.id;
    return fail(
        Code::exists,
        formatted("that is the address of replica {}: name another one, or add --replaces {}",
                  node.id, node.id));
  }
  const ReplicaSet free = ReplicaSet{~uint64_t{1}} - known.all_nodes();
  const ReplicaSet unused = free - known.nodes_that_are(catalogue::Part::removed);
  return (unused.empty() ? free : unused).lowest();
}

// The file that the new one takes its paths and policies from: that of a node at the same site.
Result<EngineOptions> pattern_for(const MemberInitOptions& options,
                                  const catalogue::Catalogue& known, const catalogue::Node& node) {
  fs::path file = options.like;
  int best = 0;
  for (const catalogue::Node& other : known.nodes) {
    const fs::path its = options.home(other.id) / "node.toml";
    const int likeness = other.id == node.id ? 3 : other.site == node.site ? 2 : 1;
    if (!options.like.empty() || likeness <= best || !engine::file_exists(its)) continue;
    file = its;
    best = likeness;
  }
  if (file.empty())
    return fail(Code::not_found,
                formatted("'{}' has no node-N/node.toml as a pattern: name one with --like",
                          options.directory));
  auto pattern = config::read_config_file(file).and_then(
      [&](const std::string& text) { return config::parse_config(text, file.string()); });
  if (pattern && best == 1) {
    pattern->persistence = PersistenceMode::disk;
    pattern->choose_fabric(FabricKind::tcp);
    pattern->verbs = {};
    pattern->dpdk = {};
    for (LogOptions& log : pattern->logs) log.device.clear();
  }
  return pattern;
}

// Its [[peer]] is a spare, so that the node never founds a log.
Result<EngineOptions> file_for(const MemberInitOptions& options, catalogue::Catalogue known,
                               const catalogue::Node& node) {
  auto own = pattern_for(options, known, node);
  if (!own) return own;
  if ((own->fabric == FabricKind::tcp) != options.fabric_address.empty())
    return fail(Code::invalid, "--fabric-address is needed with verbs and dpdk, and only there");
  std::erase_if(known.nodes, [&](const catalogue::Node& it) { return it.id == node.id; });
  known.nodes.push_back(node);
  ++known.version;
  const ReplicaId pattern_id = std::exchange(own->replica, node.id);
  own->peers.clear();
  EngineOptions file = engine::options_under(*own, known);
  if (file.logs.empty()) file.logs = own->logs;  // a file needs one
  for (LogOptions& log : file.logs) {
    if (const catalogue::Log* const listed = known.log(log.id);
        listed != nullptr && log.rights == LogRights{})
      log.rights = catalogue::rights_in(known, *listed);
  }
  file.tls = {file.tls.enabled, "authority.crt", "node.crt", "node.key"};
  file.listen_host = "::";
  file.listen_port = node.port;
  (file.fabric == FabricKind::dpdk ? file.dpdk.address : file.verbs.address) =
      options.fabric_address;
  file.verbs.device.clear();
  std::vector<config::NodeAddress> hosts;
  hosts.reserve(file.peers.size());
  for (const PeerOptions& peer : file.peers) hosts.push_back({peer.host, peer.port});
  MetricsOptions moved = file.metrics;
  avoid_collisions(hosts, hosts.size() - 1, file.listen_host, moved);
  // Other nodes of this host may have come and gone, so their number tells no free port.
  if (options.replaces == 0 && moved.port != file.metrics.port)
    file.metrics.port = static_cast<uint16_t>(file.metrics.port + node.id.value - pattern_id.value);
  return config::check(file).map([&] { return file; });
}

// Returns the fingerprint of the key.
Result<std::string> write_draft(const MemberInitOptions& options, const EngineOptions& file) {
  const fs::path draft = options.draft(file.replica),
                 authority = fs::path(options.directory) / "authority";
  Result<void> made;
  if (std::error_code ignored; !engine::file_exists(draft / "node.toml")) {
    fs::remove_all(draft, ignored);
    made = make_home({authority / "authority.crt", authority / "authority.key"}, draft, "node",
                     links::Identity::of_node(file.cluster, file.replica));
  }
  return made.and_then([&] { return write_text(draft / "node.toml", config::to_toml(file)); })
      .and_then([&] { return links::inspect_certificate(draft / "node.crt"); })
      .map([](const links::CertificateInfo& info) { return info.key; });
}

Result<void> finish_home(const MemberInitOptions& options, ReplicaId id, uint64_t version) {
  std::error_code error, unless_empty;
  if (const fs::path old = options.home(id, formatted("replaced/{}", version));
      fs::exists(options.home(id), error)) {
    if (auto made = make_directories(old.parent_path()); !made) return made;
    fs::rename(options.home(id), old, error);
  }
  if (!error) fs::rename(options.draft(id), options.home(id), error);
  fs::remove(options.draft(id).parent_path(), unless_empty);
  const int why = error ? error.value() : sync_names(options.directory);
  if (why == 0) return {};
  return tl::unexpected(system_error(options.home(id).string(), why));
}

// A client that starts has to know one node that runs.
Result<void> add_to_client_file(const fs::path& file, const std::string& address) {
  constexpr std::string_view kKey = "\naddresses = [";
  return read_text(file).and_then([&](std::string text) -> Result<void> {
    const std::string quoted = Json(address).dump();
    const size_t end = text.find("\"]", text.find(kKey));
    if (text.contains(quoted)) return {};
    if (end == std::string::npos ||
        !config::parse_client_config(text.insert(end + 1, ", " + quoted), file.string(), {}))
      return fail(Code::invalid,
                  formatted("add {} to the addresses in {} yourself", quoted, file.string()));
    return write_text(file, text);
  });
}

Result<Changed> init_member(const MemberInitOptions& options, catalogue::Node& node) {
  const auto address = host_named(options.host, 7711);
  if (!address) return tl::unexpected(address.error());
  if (!engine::may_exist(options.client_file()))
    return fail(Code::not_found,
                formatted("{} is missing: name the directory of caisson cluster init",
                          options.client_file().string()));
  const auto lock = FileLock::take(fs::path(options.directory) / ".lock");
  const auto cluster =
      lock.and_then([&](const auto&) { return load_cluster_of_file(options.client_file()); });
  const auto known = cluster.and_then([](const Cluster& it) { return catalogue_of(it, true); });
  const auto id = known.and_then([&](const auto& it) { return id_for(options, it, *address); });
  if (!id) return tl::unexpected(id.error());
  const catalogue::Node* const listed = known->node(*id);
  const catalogue::Node* const voter =
      known->node(known->nodes_that_are(catalogue::Part::voter).lowest());
  node = {*id, address->host, address->port,
          listed != nullptr                           ? listed->site
          : !options.site.empty() || voter == nullptr ? options.site
                                                      : voter->site};
  if (listed != nullptr) node.round_trip_us = listed->round_trip_us;
  const auto key = file_for(options, *known, node).and_then([&](const EngineOptions& file) {
    return write_draft(options, file);
  });
  if (!key) return tl::unexpected(key.error());
  node.key = *key;
  const catalogue::Request request{.kind = catalogue::Request::Kind::put_node,
                                   .node = node,
                                   .forced = listed != nullptr || options.replaces != 0};
  return change_cluster(*cluster, request, milliseconds_of(options.timeout_s))
      .and_then([&](const Changed& changed) {
        return finish_home(options, node.id, changed.version).map([&] { return changed; });
      });
}

// Whether the nodes are programs with a state of their own, such as a store.
bool runs_application(const MemberInitOptions& options) {
  const auto cluster = load_cluster_of_file(options.client_file());
  return cluster && std::ranges::any_of(ask_cluster_once(*cluster), [](const ReplicaReport& node) {
           return std::ranges::any_of(node.logs,
                                      [](const LogStatus& log) { return log.state_transfer.hook; });
         });
}

Exit run_member_init(const MemberInitOptions& options, bool json) {
  catalogue::Node node;
  const auto changed = init_member(options, node);
  if (!changed) return report(changed.error(), json);
  const std::string address = config::address_text(node.host, node.port);
  if (const auto added = add_to_client_file(options.client_file(), address); !added)
    std::fprintf(stderr, "caisson: %s\n", added.error().message.c_str());
  Json said = changed_object(*changed);
  said.update({{"replica", node.id.value},
               {"address", address},
               {"directory", options.home(node.id).string()}});
  if (json) {
    print_json(said);
    return Exit::ok;
  }
  const char* const start =
      runs_application(options)
          ? "--create --join --no-start\nthen start your program there, with that file"
          : "--create-if-empty";
  const std::string admit =
      options.replaces != 0
          ? formatted("replace --replica {} --by {}", node.id, node.id)
          : formatted("add --replica {}{}", node.id, options.site.empty() ? "" : " --standby");
  print_text(
      formatted("copy {} to {}, and run there: caisson node --config node-{}/node.toml {}\n"
                "then admit it: caisson member {} --config {}\n",
                shell_word(options.home(node.id).string()), node.host, node.id, start, admit,
                shell_word(options.client_file().string())));
  return Exit::ok;
}

}  // namespace

void add_member_init(Commands& commands) {
  const auto options = std::make_shared<MemberInitOptions>();
  CLI::App* const command = commands.add(
      *commands.app.get_subcommand("member"), "init",
      "write the directory of a further node, and tell the running cluster of it",
      "  caisson member init --dir D delta\n"
      "  caisson member init --dir D gamma --replaces 3      its machine is lost, or its key\n"
      "  caisson member init --dir D far.example --site far  for a standby\n",
      options, run_member_init);
  command->add_option("host", options->host, "NAME or NAME:PORT, as all machines reach it")
      ->required();
  add_directory(command, options->directory, "the one that cluster init has written");
  CLI::Option* const replaces =
      command
          ->add_option("--replaces", options->replaces,
                       "take the id of this stopped replica, whose key is refused from now on")
          ->check(CLI::Range(1, 63));
  command->add_option("--site", options->site, "the node's site, if it is not that of the voters")
      ->excludes(replaces);
  command->add_option("--like", options->like, "the node.toml to take paths and policies from")
      ->type_name("FILE");
  command->add_option("--fabric-address", options->fabric_address,
                      "its verbs.address or dpdk.address");
  add_timeout(command, options->timeout_s, "how long to wait for the nodes");
}

}  // namespace caisson::tools
