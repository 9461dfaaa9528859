// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/mirror_config.hpp"

#include <sstream>

#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/config/client_config.hpp"
#include "core/config/keys.hpp"

namespace caisson::config {

namespace {

// A source sends four heartbeats in this time, and at most one in 10 ms.
constexpr uint64_t kMirrorSuspectUsMin = 40'000;

bool has_adapter(const VerbsOptions& verbs) {
  return !verbs.address.empty() || !verbs.device.empty();
}

keys::Rows mirror_rows(MirrorOptions& mirror) {
  return {
      keys::text("name", mirror.name).required("write the name that its certificate has"),
      keys::words("sources", mirror.sources, R"(["10.0.0.1:7711"])")
          .required(R"(list members or mirrors, as ["10.0.0.1:7711"])"),
      keys::host("listen_host", mirror.listen_host).always(),
      keys::number("listen_port", mirror.listen_port, 0, UINT16_MAX).always(),
  };
}

void read_mirrored_log(Table& table, MirrorOptions& options) {
  LogOptions log;
  keys::read(table, keys::of_mirrored_log(log));
  options.logs.push_back({log.name, log.id, log.ring_bytes, log.rights.readers, log.archive,
                          log.archive_segment_bytes, log.retention_bytes, log.retention_age_ms});
}

void read_mirror_file(Table& root, MirrorOptions& options) {
  for (const char* const other : {"node", "client"}) {
    if (!root.has(other) || root.has("mirror")) continue;
    root.find(other);
    return root.findings().refuse(
        other, formatted("this is the file of a {}: name that of a mirror, which caisson mirror "
                         "init writes",
                         other));
  }
  EngineOptions shared;
  with_table(root, "cluster", [&](Table& table) { read_cluster(table, shared); });
  with_table(root, "mirror", [&](Table& table) { keys::read(table, mirror_rows(options)); });
  with_table(root, "verbs", [&](Table& table) { read_verbs(table, options.verbs); });
  with_table(root, "tls", [&](Table& table) { read_tls(table, options.tls); });
  for_each_table(root, "log", kLogsMax, [&](Table& table) { read_mirrored_log(table, options); });
  with_table(root, "server", [&](Table& table) {
    table.number("clients_max", options.clients_max, 1, kClientsMax);
  });
  if (root.has("metrics"))
    with_table(root, "metrics", [&](Table& table) { read_metrics(table, options.metrics); });
  with_table(root, "failure_detection", [&](Table& table) {
    table.number("suspect_after_us", options.suspect_after_us, kMirrorSuspectUsMin, kSuspectUsMax);
  });
  with_table(root, "logging", [&](Table& table) { read_logging(table, shared); });
  options.cluster = shared.cluster;
  options.log_level = shared.log_level;
  options.log_file = shared.log_file;
  root.finish();
}

std::optional<Violation> check_sources(const std::vector<std::string>& sources) {
  if (sources.empty() || sources.size() > kSourcesMax) {
    return Violation{"mirror.sources",
                     formatted("has {} addresses: list 1 to {} members or mirrors", sources.size(),
                               kSourcesMax)};
  }
  for (const std::string& source : sources) {
    const std::string shown = found_text(toml::value(source));
    if (!parse_address(source))
      return Violation{"mirror.sources",
                       shown + R"( is no address: write "host:port", or "[::1]:port")"};
    if (std::ranges::count(sources, source) > 1)
      return Violation{"mirror.sources", shown + " is listed twice: list each source once"};
  }
  return std::nullopt;
}

}  // namespace

bool mirror_name_allowed(std::string_view name) {
  return name.size() <= kMirrorNameBytesMax && client_name_allowed(name);
}

EngineOptions as_node(const MirrorOptions& mirror) {
  EngineOptions node;
  node.cluster = mirror.cluster;
  node.replica = ReplicaId{1};
  node.directory = ".";
  node.listen_host = mirror.listen_host;
  // Without a port, any that differs from that of the metrics passes the rules.
  node.listen_port = mirror.listen_port != 0    ? mirror.listen_port
                     : mirror.metrics.port == 1 ? 2
                                                : 1;
  node.peers = {{node.replica, "localhost", node.listen_port, ""}};
  node.tls = mirror.tls;
  node.persistence = PersistenceMode::emulated;
  node.choose_fabric(has_adapter(mirror.verbs) ? FabricKind::verbs : FabricKind::tcp);
  node.verbs = mirror.verbs;
  node.suspect_after_us = mirror.suspect_after_us;
  node.server = {true, mirror.clients_max};
  node.metrics = mirror.metrics;
  node.log_level = mirror.log_level;
  node.log_file = mirror.log_file;
  for (const MirroredLogOptions& each : mirror.logs) {
    LogOptions& log = node.logs.emplace_back();
    log.name = each.name;
    log.id = each.id;
    log.ring_bytes = each.ring_bytes;
    log.rights.readers = each.readers;
    log.archive = each.archive;
    log.archive_segment_bytes = each.archive_segment_bytes;
    log.retention_bytes = each.retention_bytes;
    log.retention_age_ms = each.retention_age_ms;
  }
  return node;
}

ClientOptions client_beside(const MirrorOptions& mirror) {
  const bool everywhere = mirror.listen_host == "::" || mirror.listen_host == "0.0.0.0";
  ClientOptions options;
  options.addresses = {
      address_text(everywhere ? "127.0.0.1" : mirror.listen_host, mirror.listen_port)};
  options.tls = mirror.tls;
  options.cluster = mirror.cluster;
  options.name = "mirror-" + mirror.name;
  options.mirrors = true;
  return options;
}

std::optional<Violation> find_violation(const MirrorOptions& options) {
  if (!mirror_name_allowed(options.name)) {
    return Violation{"mirror.name", formatted("is no name of a mirror: use 1 to {} of A-Z a-z 0-9 "
                                              "- _ . @",
                                              kMirrorNameBytesMax)};
  }
  if (auto found = check_sources(options.sources)) return found;
  if (options.suspect_after_us < kMirrorSuspectUsMin) {
    return Violation{"failure_detection.suspect_after_us",
                     formatted("{} is not allowed: use {} to {} microseconds",
                               options.suspect_after_us, kMirrorSuspectUsMin, kSuspectUsMax)};
  }
  for (size_t i = 0; i < options.logs.size(); ++i) {
    const MirroredLogOptions& log = options.logs[i];
    if (!log.archive.empty() || (log.retention_bytes == 0 && log.retention_age_ms == 0)) continue;
    return Violation{formatted("log[{}].archive", i),
                     "is missing, and a mirror's retention limits only its archive: name a "
                     "directory, or leave out retention_bytes and retention_age"};
  }
  auto found = find_violation(as_node(options));
  if (found && found->key == "node.listen_host") found->key = "mirror.listen_host";
  if (found && found->key == "metrics.port")
    found->sentence = "is also mirror.listen_port: give the metrics a port of their own";
  return found;
}

bool is_mirror_config(std::string_view text) {
  bool found = false;
  // The caller reports the errors of the text when it parses it.
  (void)read_toml(text, "", {}, "", [&](Table& root) { found = root.has("mirror"); });
  return found;
}

Result<MirrorOptions> parse_mirror_config(std::string_view text, std::string_view source,
                                          const std::filesystem::path& base) {
  MirrorOptions options;
  const auto read = read_toml(text, source, base, "docs/operate/mirrors.md", [&](Table& root) {
    read_mirror_file(root, options);
    if (root.findings().failed()) return;
    if (const auto found = find_violation(options))
      root.findings().refuse(found->key, found->sentence, found->code);
  });
  return read.map([&] { return options; });
}

Result<MirrorOptions> load_mirror_config(const std::filesystem::path& path) {
  return read_config_file(path).and_then([&](const std::string& text) {
    return parse_mirror_config(text, path.string(), base_of(path));
  });
}

std::string to_toml(const MirrorOptions& options) {
  std::ostringstream out;
  out << "# A caisson mirror. Every key is explained in docs/operate/mirrors.md.\n";
  const EngineOptions node = as_node(options);
  keys::write(out, "[cluster]", keys::of_cluster, node);
  keys::write(out, "[mirror]", mirror_rows, options);
  if (has_adapter(node.verbs)) keys::write(out, "[verbs]", keys::of_verbs, node.verbs);
  keys::write(out, "[tls]", keys::of_tls, node.tls);
  for (const LogOptions& log : node.logs) keys::write(out, "[[log]]", keys::of_mirrored_log, log);
  out << "\n[server]\nclients_max = " << options.clients_max << "\n";
  if (node.metrics.port != 0) keys::write(out, "[metrics]", keys::of_metrics, node.metrics);
  out << "\n[failure_detection]\nsuspect_after_us = " << options.suspect_after_us << "\n";
  keys::write(out, "[logging]", keys::of_logging, node);
  return out.str();
}

}  // namespace caisson::config
