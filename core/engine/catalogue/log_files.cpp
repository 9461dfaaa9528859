// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/catalogue/log_files.hpp"

#include <algorithm>
#include <charconv>

#include "base/chance.hpp"
#include "base/errors.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "core/archive/lineage.hpp"
#include "core/config/config.hpp"
#include "core/engine/backup/engine_rescue.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/files/enlargement.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/engine/files/memory_mark.hpp"

namespace caisson::engine {

namespace {

namespace fs = std::filesystem;

Result<void> outcome_at(const std::string& path, int error) {
  if (error == 0) return {};
  return fail(code_of_errno(error), formatted("{} cannot be moved or deleted ({}): look after it",
                                              path, std::generic_category().message(error)));
}

Result<void> move_directory(const fs::path& from, const fs::path& to) {
  int error = make_path(to.parent_path());
  if (error == 0 && std::rename(from.c_str(), to.c_str()) != 0) error = errno;
  if (error == 0) error = sync_names(to.parent_path());
  return outcome_at(from, error != 0 ? error : sync_names(from.parent_path()));
}

std::vector<std::string> names_below(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator it(directory, error), end; !error && it != end; it.increment(error))
    names.push_back(it->path().filename());
  return names;
}

tl::unexpected<Error> stray_at(const std::string& path) {
  return fail(
      Code::held,
      formatted(
          "{} holds a log that the node which went on alone did not know: save its entries and "
          "those of its archive (caisson log dump), and move it out of the data directory",
          path));
}

// The directory may hold files of its user, too.
Result<void> erase_archive(const std::string& directory, const LogIdentity& log) {
  if (directory.empty() || !file_exists(directory)) return {};
  const auto folder = archive::folder_at(directory);
  const auto found = archive::take_inventory(*folder, log);
  if (!found) return tl::unexpected(found.error());
  for (const archive::Segment& segment : found->segments) {
    if (auto gone = folder->remove(segment.name()); !gone) return gone;
  }
  auto gone = folder->remove("lock").and_then([&] { return folder->flush(); });
  std::error_code unless_empty;
  fs::remove(directory, unless_empty);
  return gone;
}

// The snapshots and checkpoints in the data directory, as recipes/checkpoint/whereabouts.hpp lays
// them out.
Result<void> erase_states(const std::string& directory, const std::string& log) {
  for (const char* const kind : {"snapshot", "rocksdb"}) {
    const std::string state = fs::path(directory) / kind / log;
    std::error_code error;
    fs::remove_all(state, error);
    if (!error) fs::remove(state + ".path", error);
    if (error) return outcome_at(state, error.value());
  }
  return {};
}

}  // namespace

LogOptions with_defaults(LogOptions log) {
  EngineOptions options;
  options.logs = {std::move(log)};
  return completed(std::move(options)).logs.front();
}

bool LogFiles::wanted(const catalogue::Log& log) const {
  return log.phase != LogPhase::removed && log.lives_on(file_.replica);
}

std::string LogFiles::home_of(const catalogue::Log& log) const {
  return fs::path(region_path(file_.directory, log.name)).parent_path();
}

std::string LogFiles::aside_of(const catalogue::Log& log) const {
  return file_.directory + "/removed/" + unique_name(log);
}

bool LogFiles::has_lost(const catalogue::Log& log) const {
  return log.phase == LogPhase::ready && file_exists(mark_path(file_.directory, log.name)) &&
         !may_exist(region_path(file_.directory, log.name)) && !may_exist(aside_of(log));
}

Result<void> LogFiles::set_aside(const catalogue::Log& log) const {
  cancel_enlargement(file_, log.name);
  const fs::path mark = mark_path(file_.directory, log.name);
  if (std::error_code ignored; fs::remove(mark, ignored)) (void)sync_names(mark.parent_path());
  return move_directory(home_of(log), aside_of(log));
}

Result<void> LogFiles::erase(const catalogue::Log& log) const {
  const LogIdentity identity{file_.cluster, log.id};
  auto gone = erase_archive(options_of(file_, log).archive, identity);
  std::error_code error;
  if (const fs::path device = fs::read_symlink(aside_of(log) + "/region", error);
      gone && fs::is_character_file(device, error)) {
    gone = pmem::FileRegion::erase(device, [&](std::span<const std::byte> bytes) {
      const auto superblock = log::decode_superblock(bytes);
      return superblock && superblock->identity == identity;
    });
  }
  if (!gone) return gone;
  // The directories of states go by the name, which another log may have taken since.
  if (!std::ranges::contains(catalogue_.logs, log.name, &catalogue::Log::name)) {
    if (auto erased = erase_states(file_.directory, log.name); !erased) return erased;
  }
  fs::remove_all(aside_of(log), error);
  return outcome_at(aside_of(log), error.value());
}

Result<void> LogFiles::sweep(const std::vector<std::string>& open) const {
  Result<void> all;
  const auto is_stray = [&](uint64_t id) {
    return catalogue_.version >= catalogue::kRecoveryJump && catalogue_.log(id) == nullptr &&
           !catalogue_.is_deleted(id);
  };
  for (const std::string& name : names_below(file_.directory + "/logs")) {
    if (!config::log_name_allowed(name) || std::ranges::count(open, name) != 0) continue;
    const auto superblock = superblock_at(region_path(file_.directory, name));
    if (!superblock || superblock->identity.cluster != file_.cluster) continue;
    const uint64_t id = superblock->identity.log;
    const catalogue::Log* const listed = catalogue_.log(id);
    const catalogue::Log* const named = catalogue_.log(name);
    const bool removed =
        catalogue_.is_deleted(id) || (listed != nullptr && listed->phase == LogPhase::removed);
    if (!removed && (named == nullptr || named->id == id)) {
      if (is_stray(id)) all = stray_at(home_of({id, name}));
      continue;
    }
    if (auto moved = set_aside({id, name}); !moved) all = moved;
  }
  for (const std::string& entry : names_below(file_.directory + "/removed")) {
    catalogue::Log log{.name = entry.substr(0, entry.find('.')), .settings = {.archive = true}};
    std::from_chars(entry.data() + (entry.find('.') + 1), entry.data() + entry.size(), log.id);
    if (unique_name(log) != entry) continue;
    if (is_stray(log.id)) all = stray_at(aside_of(log));
    if (!catalogue_.is_deleted(log.id)) continue;
    if (auto gone = erase(log); !gone) all = gone;
  }
  return all;
}

Result<std::string> LogFiles::free_device(const std::string& log) const {
  std::error_code none;
  const fs::path begun = fs::read_symlink(region_path(file_.directory, log) + ".new", none);
  if (!begun.empty()) return begun;
  const auto in_file = [](const LogOptions& each) { return each.device.empty(); };
  if (file_.devices.empty() && std::ranges::any_of(file_.logs, in_file)) return "";
  for (const std::string& device : file_.devices) {
    if (pmem::FileRegion::expect_blank(device)) return device;
  }
  return fail(Code::no_space,
              "it keeps each log on a devdax device, and none is free: make one (daxctl), add it "
              "to node.devices, and reload the node (SIGHUP)");
}

// Only a founder that remembers its part in the creation makes a region with a vote (P17).
Result<void> LogFiles::create(const catalogue::Log& log) const {
  const bool founds = log.phase == LogPhase::creating && log.founders.has(file_.replica);
  const catalogue::Node* const self = catalogue_.node(file_.replica);
  if (founds && (self == nullptr || self->record_id != record_id_))
    return fail(Code::amnesia, "it has lost its files during the creation: repeat that");
  LogOptions own = options_of(file_, log);
  const auto device = own.device.empty() ? free_device(log.name) : own.device;
  if (!device) return tl::unexpected(device.error());
  own.device = *device;
  EngineOptions options = file_;
  options.peers = peers_of(file_, catalogue_);
  for (PeerOptions& peer : options.peers) peer.spare = !log.founders.has(peer.id);
  return random_id().and_then([&](uint64_t region_id) {
    return create_log_backend(options, with_defaults(own), founds ? 0 : region_id);
  });
}

Result<LogOptions> LogFiles::provide(const catalogue::Log& log, HeadStart* head_start) const {
  const std::string region = region_path(file_.directory, log.name);
  if (std::error_code ignored; !may_exist(region)) {
    const bool kept = may_exist(aside_of(log));
    if (kept) fs::remove(region + ".new", ignored);
    const auto made = kept ? move_directory(aside_of(log), home_of(log)) : create(log);
    if (!made) return tl::unexpected(made.error());
  }
  const LogOptions own = with_defaults(options_of(file_, log));
  const uint64_t ring_bytes = own_ring_bytes(file_, log.name, log.id);
  if (ring_bytes > own.ring_bytes) {
    return fail(Code::too_large, formatted("the node that went on alone had missed an enlargement, "
                                           "so repeat it: caisson log resize {} --ring-bytes {}MiB",
                                           log.name, ring_bytes / config::kMiB));
  }
  if (ring_bytes != 0) {  // the opening reports all other faults
    if (const auto grown = enlarge(file_, own, head_start); !grown)
      return tl::unexpected(grown.error());
  }
  cancel_enlargement(file_, log.name);
  return own;
}

}  // namespace caisson::engine
