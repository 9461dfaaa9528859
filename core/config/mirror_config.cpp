// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/mirror_config.hpp"

#include <sstream>

#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/config/client_config.hpp"
#include "core/config/toml_reader.hpp"
#include "core/config/toml_writer.hpp"

namespace caisson::engine {

namespace {

// A source sends four heartbeats in this time, and at most one in 10 ms.
constexpr uint64_t kMirrorSuspectUsMin = 40'000;

bool has_adapter(const VerbsOptions& verbs) {
  return !verbs.address.empty() || !verbs.device.empty();
}

void read_mirror(Table& table, MirrorOptions& options) {
  if (!table.text("name", options.name))
    table.missing("name", "write the name that its certificate has");
  table.words("sources", options.sources, R"(["10.0.0.1:7711"])");
  if (options.sources.empty())
    table.missing("sources", R"(list members or mirrors, as ["10.0.0.1:7711"])");
  table.text("listen_host", options.listen_host);
  options.listen_host = plain_host(options.listen_host);
  table.number("listen_port", options.listen_port, 0, UINT16_MAX);
}

void read_mirrored_log(Table& table, MirrorOptions& options) {
  LogOptions log;
  if (!table.text("name", log.name)) table.missing("name", "name the log, for example \"main\"");
  if (!table.number("id", log.id, 1, UINT32_MAX))
    table.missing("id", "write the number that the log has at the members");
  table.bytes("ring_bytes", log.ring_bytes);
  table.words("readers", log.rights.readers, R"(["alice"])");
  read_history(table, log);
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
  with_table(root, "mirror", [&](Table& table) { read_mirror(table, options); });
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
  const auto read = read_toml(text, source, base, "docs/mirrors.md", [&](Table& root) {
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
  out << "# A caisson mirror. Every key is explained in docs/mirrors.md.\n\n[cluster]\n";
  write_text(out, "uuid", to_hex(options.cluster));
  out << "\n[mirror]\n";
  write_text(out, "name", options.name);
  write_words(out, "sources", options.sources);
  write_text(out, "listen_host", options.listen_host);
  out << "listen_port = " << options.listen_port << "\n";
  if (has_adapter(options.verbs)) write_verbs(out, options.verbs);
  write_tls(out, options.tls);
  for (const LogOptions& log : as_node(options).logs) {
    out << "\n[[log]]\n";
    write_text(out, "name", log.name);
    out << "id = " << log.id << "\nring_bytes = " << toml_bytes(log.ring_bytes) << "\n";
    write_words(out, "readers", log.rights.readers);
    write_history(out, log);
  }
  out << "\n[server]\nclients_max = " << options.clients_max << "\n";
  write_metrics(out, options.metrics);
  out << "\n[failure_detection]\nsuspect_after_us = " << options.suspect_after_us
      << "\n\n[logging]\n";
  write_text(out, "level", options.log_level);
  write_text(out, "file", options.log_file);
  return out.str();
}

}  // namespace caisson::engine
