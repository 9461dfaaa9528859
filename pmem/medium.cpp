// SPDX-License-Identifier: BSD-3-Clause
#include "pmem/medium.hpp"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <set>
#include <system_error>
#include <vector>

#include "base/text.hpp"
#include "pmem/checksum.hpp"
#include "pmem/region_format.hpp"

namespace caisson::pmem {
namespace {

using std::filesystem::path;

constexpr int kStackedMax = 8;  // block devices that lie one on another

std::string first_line(const path& file) {
  std::ifstream in(file);
  std::string line;
  std::getline(in, line);
  return line;
}

std::optional<uint64_t> number_in(const path& file) {
  const std::string text = first_line(file);
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end == text.data()) return std::nullopt;
  return number;
}

// Returns the directory of the NVDIMM region that `device` is a part of, such as …/ndbus0/region0;
// empty: it is part of none.
path region_above(const path& device) {
  path at;
  bool in_bus = false;
  for (const path& part : device) {
    at /= part;
    if (in_bus && part.string().starts_with("region")) return at;
    in_bus = part.string().starts_with("ndbus");
  }
  return {};
}

// Adds the NVDIMM regions beneath `device`. A block device may consist of others (LVM, partitions).
void add_regions(const path& device, int depth, std::set<path>& regions) {
  std::error_code error;
  const path at = std::filesystem::canonical(device, error);
  if (error || depth > kStackedMax) return;
  if (path region = region_above(at); !region.empty()) {
    regions.insert(std::move(region));
    return;
  }
  for (const path& slaves : {at / "slaves", at.parent_path() / "slaves"}) {
    for (const auto& each : std::filesystem::directory_iterator(slaves, error)) {
      add_regions(each.path(), depth + 1, regions);
    }
  }
}

struct Module {
  std::string name;
  std::string flags;  // words with spaces between them
  std::string id;
  std::optional<uint64_t> unsafe_shutdowns;
};

// Each file mapping0, mapping1, … of an NVDIMM region names one of its memory modules, as in
// "nmem0,0,17179869184,0".
std::vector<Module> modules_of(const path& region) {
  std::vector<Module> modules;
  for (int i = 0;; ++i) {
    const std::string mapping = first_line(region / (formatted("mapping{}", i)));
    if (mapping.empty()) return modules;
    const path module = region.parent_path() / mapping.substr(0, mapping.find(','));
    Module found{module.filename(), first_line(module / "nfit/flags"), {}, {}};
    for (const char* const kind : {"nfit", "cxl"}) {
      if (!found.unsafe_shutdowns)
        found.unsafe_shutdowns = number_in(module / kind / "dirty_shutdown");
      if (found.id.empty()) found.id = first_line(module / kind / "id");
    }
    modules.push_back(std::move(found));
  }
}

std::optional<Shutdowns> shutdowns_of(std::vector<Module> modules) {
  if (modules.empty()) return std::nullopt;
  std::sort(modules.begin(), modules.end(),
            [](const Module& a, const Module& b) { return a.id < b.id; });
  Shutdowns all{kChecksumSeed, 0};
  for (const Module& module : modules) {
    if (!module.unsafe_shutdowns) return std::nullopt;
    all.unsafe += *module.unsafe_shutdowns;
    all.modules = checksum(all.modules, module.id.c_str(), module.id.size() + 1);
  }
  return all;
}

// NVDIMM-N counts no unsafe shutdowns. It reports its battery and its last backup by these flags.
void heed_flags(const Module& module, Medium& medium) {
  if (module.flags.contains("not_armed"))
    medium.volatile_why = module.name + " is not armed, so check its battery";
  for (const char* const flag : {"save_fail", "restore_fail", "flush_fail"}) {
    if (module.flags.contains(flag)) medium.failed_backup = module.name + " reports " + flag;
  }
}

}  // namespace

bool lost_lines(const std::optional<Shutdowns>& noted, const std::optional<Shutdowns>& now) {
  return noted && now && noted->modules == now->modules && noted->unsafe != now->unsafe;
}

std::string loss_since(const std::optional<Shutdowns>& noted, const Medium& medium) {
  if (!medium.failed_backup.empty())
    return medium.failed_backup + "; it is refused until it has shut down without a failure";
  if (noted && noted->unsafe == kBackupFailed) return "one has reported a failed backup";
  if (!noted || !medium.shutdowns || !lost_lines(noted, medium.shutdowns)) return "";
  return formatted("{} unsafe shutdowns before, {} now", noted->unsafe, medium.shutdowns->unsafe);
}

Medium medium_of(const path& sys, const std::string& device) {
  std::set<path> regions;
  add_regions(sys / device, 0, regions);
  Medium medium;
  medium.regions = static_cast<uint32_t>(regions.size());
  medium.caches_saved = !regions.empty();
  std::vector<Module> modules;
  for (const path& region : regions) {
    const std::string name = region.filename().string();
    if (first_line(region / "devtype") == "nd_volatile") {
      medium.volatile_why = name + " is volatile memory";
    }
    // Stores stay in the page cache of the virtual machine's host until the guest sends a flush
    // request. No processor instruction sends one.
    if (first_line(region.parent_path() / "provider") == "virtio-pmem") {
      medium.volatile_why = name + " is a virtio-pmem device, which flushes do not reach";
    }
    // The kernel marks a region so if a module is not armed, but a devdax device stays writable.
    if (first_line(region / "read_only") == "1") medium.volatile_why = name + " is read-only";
    medium.caches_saved =
        medium.caches_saved && first_line(region / "persistence_domain") == "cpu_cache";
    for (Module& module : modules_of(region)) modules.push_back(std::move(module));
  }
  for (const Module& module : modules) heed_flags(module, medium);
  medium.shutdowns = shutdowns_of(std::move(modules));
  return medium;
}

Result<Persistence> persistence_on(const Medium& medium, bool devdax, Persistence library) {
  if (!medium.volatile_why.empty()) return fail(Code::unsupported, medium.volatile_why);
  if (devdax && medium.regions == 0) {
    return fail(Code::unsupported,
                "the device is ordinary memory (HBM, CXL, or set aside by the firmware): no NVDIMM "
                "region holds it");
  }
  const bool eadr = library == Persistence::eadr && medium.caches_saved;
  return eadr ? Persistence::eadr : Persistence::adr;
}

Result<uint64_t> devdax_bytes(const path& about, const std::string& path) {
  const auto bytes = number_in(about / "size");
  if (!bytes) {
    return fail(Code::invalid, path +
                                   " is a character device that has no size: name a file, or a "
                                   "devdax device such as /dev/dax0.0");
  }
  const uint64_t align = number_in(about / "align").value_or(0);
  if (align > kDeviceAlignBytes) {
    return fail(
        Code::invalid,
        formatted(
            "{} can only be mapped in units of {} bytes, and regions need units of 2 MiB: recreate "
            "its namespace, which erases it, with ndctl create-namespace --mode=devdax --align=2M",
            path, align));
  }
  return *bytes;
}

}  // namespace caisson::pmem
