// SPDX-License-Identifier: BSD-3-Clause
// How the regions of a replica are created: all of them or none, and never a second time (P17).

#include <algorithm>
#include <filesystem>

#include "base/chance.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/config/needed_parts.hpp"
#include "core/engine/archive/archive_place.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/fabrics/peer_regions.hpp"
#include "core/engine/files/log_backend.hpp"
#include "pmem/region_place.hpp"

namespace caisson::engine {

namespace {

namespace fs = std::filesystem;

// Nothing may be there yet, except the regions of an interrupted creation.
Result<void> expect_blank(const EngineOptions& options) {
  const std::string who = formatted("replica {}", options.replica);
  const bool cut_short = file_exists(creation_mark_path(options.directory));
  const bool ran = may_exist(heartbeat_path(options.directory));
  for (const LogOptions& log : options.logs) {
    const std::string path = region_path(options.directory, log.name);
    if (may_exist(path)) {
      if (cut_short && !ran) continue;
      return fail(Code::exists, who + " has already been created: " + path +
                                    " is there; start it, or remove the whole cluster first");
    }
    std::string trace;
    if (ran) trace = heartbeat_path(options.directory);
    if (!cut_short && may_exist(fs::path(path).parent_path())) {
      trace = fs::path(path).parent_path();
    }
    if (trace.empty()) continue;
    return fail(
        Code::amnesia,
        who + " has existed before: " + trace + " is there, " + path +
            " is not. An empty replica would vote without knowing what it acknowledged: "
            "put the very file back (an older copy has forgotten, too), or go on without this "
            "replica; " +
            how_to_begin_anew(options));
  }
  return {};
}

// Creates each of the regions that are missing. After a failure this may be repeated, because an
// empty region that was never admitted has promised and acknowledged nothing.
Result<void> create_to_join(const EngineOptions& options) {
  bool all = true;
  for (const LogOptions& log : options.logs) {
    if (may_exist(region_path(options.directory, log.name))) continue;
    all = false;
    const auto birth = random_id();
    if (!birth) return tl::unexpected(birth.error());
    if (const auto made = create_log_backend(options, log, *birth); !made) return made;
  }
  if (!all) return {};
  return fail(
      Code::exists,
      formatted(
          "replica {} finds all regions in {}: start it. If they are "
          "damaged for good, or of a replica that ran here before, move that directory away first",
          options.replica, options.directory));
}

}  // namespace

Result<void> EngineImpl::create(const EngineOptions& wanted, Creation creation) {
  if (const auto checked = config::check(wanted); !checked) return checked;
  if (auto parts = config::expect_parts_for(wanted); !parts) return parts;
  const auto record = read_own_record(wanted);
  if (!record && file_exists(record_path(wanted.directory))) return tl::unexpected(record.error());
  const catalogue::Catalogue known = record ? record->catalogue : catalogue::Catalogue{};
  const EngineOptions options = completed(options_under(wanted, known));
  if (known.version != 0) creation = Creation::joining;  // its cluster has begun long ago
  if (const auto made = make_directory(options.directory); !made) return made;
  if (options.persistence == PersistenceMode::disk) {
    if (auto local = pmem::expect_local_disk(options.directory); !local) return local;
    if (auto lasts = pmem::expect_lasting_place(options.directory); !lasts) return lasts;
  }
  for (const LogOptions& log : options.logs) {
    if (auto lasts = expect_archive_to_last(options, log); !lasts) return lasts;
  }
  // If all regions lie on devices, no file of the directory is ever mapped.
  if (std::ranges::any_of(options.logs, [](const LogOptions& log) { return log.device.empty(); })) {
    if (auto place = pmem::expect_place_for_regions(options.directory); !place) return place;
  }
  auto lock = NodeLock::take(options.directory);
  if (!lock) return tl::unexpected(lock.error());
  if (creation == Creation::joining || !voters_of(options).has(options.replica)) {
    return create_to_join(options);
  }
  if (const auto blank = expect_blank(options); !blank) return blank;
  for (const LogOptions& log : options.logs) {
    if (const auto never = expect_never_ran(options, log); !never) return never;
  }
  const std::string mark = creation_mark_path(options.directory);
  if (const auto marked = make_mark(mark); !marked) return marked;
  // The ring's pages belong on the NUMA node where its poller will run.
  const auto topology = threads::Topology::load();
  int node = -1;
  if (topology) {
    const threads::AdapterSite adapter =
        Fabric::site(options, **topology).value_or(threads::AdapterSite{});
    const auto placement = (*topology)->place(options, adapter);
    if (placement && placement->numa_nodes > 1) node = placement->seats.front().numa_node;
    if (node >= 0) (*topology)->prefer_node(node);
  }
  Result<void> result;
  for (const LogOptions& log : options.logs) {
    result = remove_log_backend(options, log);
    if (result) result = create_log_backend(options, log);
    if (!result) break;
  }
  if (node >= 0) (*topology)->prefer_node(-1);
  std::error_code ignored;
  if (!result) {
    bool gone = true;
    for (const LogOptions& log : options.logs) gone = remove_log_backend(options, log) && gone;
    if (!gone) return result;  // the mark stays, so that a later creation begins anew
    fs::remove(options.directory + "/logs", ignored);  // if nothing else is in it
  }
  fs::remove(mark, ignored);
  return result;
}

}  // namespace caisson::engine
