// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/catalogue/node_options.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "base/errors.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "core/catalogue/catalogue_format.hpp"
#include "core/config/address.hpp"
#include "core/config/config.hpp"
#include "core/engine/backup/engine_rescue.hpp"
#include "core/engine/files/engine_directory.hpp"

namespace caisson::engine {

namespace {

// Beside that of the first log of the file, if that is named after its log.
std::string archive_for(const EngineOptions& file, const catalogue::Log& log) {
  std::filesystem::path all = std::filesystem::path(file.directory) / "archive";
  if (!file.logs.empty()) {
    const auto first = (std::filesystem::path(file.logs.front().archive) / "").parent_path();
    if (first.stem() == file.logs.front().name) all = first.parent_path();
  }
  return all / unique_name(log);
}

// The policies of the file's first log that do not depend on a size, or on an application.
LogOptions policies_of(const EngineOptions& file) {
  LogOptions log;
  if (file.logs.empty()) return log;
  const LogOptions& first = file.logs.front();
  log.slow = first.slow;
  log.slow_patience_ms = first.slow_patience_ms;
  log.absent = first.absent;
  log.catch_up_bytes_per_s = first.catch_up_bytes_per_s;
  log.scrub_bytes_per_s = first.scrub_bytes_per_s;
  log.standby_policy = first.standby_policy;
  log.standby_lag = {0, first.standby_lag.entries, first.standby_lag.ms};
  log.archive_segment_bytes = first.archive_segment_bytes;
  return log;
}

}  // namespace

std::string record_path(const std::string& directory) { return directory + "/catalogue.record"; }

Result<catalogue::Record> read_record(const std::string& directory) {
  const std::string path = record_path(directory);
  std::string bytes;
  const int error = read_file(path, bytes);
  if (error == ENOENT || error == ENOTDIR) return catalogue::Record{};
  if (error != 0)
    return fail(code_of_errno(error),
                formatted("{} cannot be read: {}", path, std::generic_category().message(error)));
  return catalogue::decode_record(bytes).map_error([&](const Error& why) {
    const char* const cure = why.code == Code::wrong_version
                                 ? ""
                                 : ": put a copy of that file of another node in its place";
    return Error{why.code, formatted("{}: {}{}", path, why.message, cure)};
  });
}

Result<catalogue::Record> read_own_record(const EngineOptions& file) {
  auto record = read_record(file.directory);
  if (!record) return record;
  if (record->catalogue.version != 0 && record->catalogue.cluster != config::to_hex(file.cluster)) {
    return fail(Code::wrong_cluster,
                record_path(file.directory) +
                    " is of another cluster: correct node.directory, or cluster.uuid");
  }
  if (record->replica == file.replica) return record;
  return catalogue::Record{file.replica, 0, std::move(record->catalogue)};
}

Result<void> write_record(const std::string& directory, const catalogue::Record& record) {
  const int error = replace_content(record_path(directory), catalogue::encode(record));
  if (error == 0) return {};
  return fail(code_of_errno(error),
              formatted("{} cannot be written ({}): look after its disk", record_path(directory),
                        std::generic_category().message(error)));
}

LogOptions options_of(const EngineOptions& file, const catalogue::Log& log) {
  const auto named = std::ranges::find(file.logs, log.name, &LogOptions::name);
  const bool listed = named != file.logs.end() && named->id == log.id;
  LogOptions own = listed ? *named : policies_of(file);
  if (named != file.logs.end()) {
    own.auto_apply = named->auto_apply;
    own.state = named->state;
  }
  if (!listed) own.segment_bytes = log.segment_bytes;
  if (own.archive.empty()) {
    const std::string place = archive_for(file, log);
    if (listed ? file_exists(place) : log.settings.archive.value_or(false)) own.archive = place;
  }
  if (std::error_code none; !listed)
    own.device = std::filesystem::read_symlink(region_path(file.directory, log.name), none);
  own.name = log.name;
  own.id = log.id;
  own.ring_bytes = log.settings.ring_bytes;
  own.entry_bytes_max = log.entry_bytes_max;
  own.quorum = log.settings.quorum;
  own.commit_quorum = log.settings.commit_quorum;
  own.retention_bytes = log.settings.retention_bytes;
  own.retention_age_ms = log.settings.retention_age_ms;
  own.rights = log.rights;
  return own;
}

// The address in the file counts, because nodes that have all moved could agree on no new one.
std::vector<PeerOptions> peers_of(const EngineOptions& file,
                                  const catalogue::Catalogue& catalogue) {
  if (catalogue.version == 0) return file.peers;
  std::vector<PeerOptions> peers;
  for (const catalogue::Node& node : catalogue.nodes) {
    if (node.part == catalogue::Part::removed && node.id != file.replica) continue;
    const bool votes =
        node.part == catalogue::Part::voter || node.part == catalogue::Part::given_up;
    peers.push_back({node.id, node.host, node.port, "", !votes, node.site, node.round_trip_us});
    const auto own = std::ranges::find(file.peers, node.id, &PeerOptions::id);
    if (own == file.peers.end()) continue;
    peers.back().directory = own->directory;
    if (std::ranges::count(node.former, config::address_text(own->host, own->port)) != 0) continue;
    peers.back().host = own->host;
    peers.back().port = own->port;
    if (own->site == node.site) peers.back().round_trip_us = own->round_trip_us;
  }
  // It has heard first from a node that does not know it yet.
  if (std::ranges::count(peers, file.replica, &PeerOptions::id) == 0)
    std::ranges::copy_if(file.peers, std::back_inserter(peers),
                         [&](const PeerOptions& it) { return it.id == file.replica; });
  if (std::ranges::all_of(peers,
                          [&](const PeerOptions& it) { return it.site == peers.front().site; })) {
    for (PeerOptions& peer : peers) peer.round_trip_us = 0;
  }
  return peers;
}

EngineOptions options_under(const EngineOptions& file, const catalogue::Catalogue& catalogue) {
  EngineOptions options = file;
  if (catalogue.version == 0) return options;
  options.peers = peers_of(file, catalogue);
  options.logs.clear();
  for (const catalogue::Log& log : catalogue.logs) {
    if (log.phase == LogPhase::ready && log.lives_on(file.replica))
      options.logs.push_back(options_of(file, log));
  }
  return options;
}

uint64_t own_ring_bytes(const EngineOptions& file, const std::string& name, uint64_t id) {
  const auto own = superblock_at(region_path(file.directory, name));
  return own && own->identity == LogIdentity{file.cluster, id} ? own->ring_bytes : 0;
}

// A directory that this user may not enter is reported by the step that needs it.
Result<EngineOptions> options_in_force(const EngineOptions& file) {
  if (!file_exists(record_path(file.directory))) return file;
  return read_own_record(file).map([&](catalogue::Record record) {
    // The node may have stopped between a new version and the enlargement.
    for (catalogue::Log& log : record.catalogue.logs) {
      if (const uint64_t own = own_ring_bytes(file, log.name, log.id); own != 0)
        log.settings.ring_bytes = own;
    }
    return options_under(file, record.catalogue);
  });
}

Result<EngineOptions> load_node(const std::filesystem::path& file) {
  return config::load_config(file).and_then(options_in_force);
}

}  // namespace caisson::engine
