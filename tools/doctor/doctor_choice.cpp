// SPDX-License-Identifier: BSD-3-Clause
#include "tools/doctor/doctor_choice.hpp"

#include <algorithm>

#include "base/parts.hpp"
#include "base/text.hpp"
#include "pmem/region_place.hpp"

#ifndef CAISSON_WITHOUT_RDMA
#include "transport/verbs/device.hpp"
#endif

namespace caisson::tools {

namespace {

bool has_usable_adapter() {
#ifdef CAISSON_WITHOUT_RDMA
  return false;
#else
  return std::ranges::any_of(entries_of("/sys/class/infiniband", ""), [](const std::string& name) {
    transport::verbs::DeviceOptions options;
    options.name = name;
    return transport::verbs::Device::open(options).has_value();
  });
#endif
}

}  // namespace

Equipment equipment_here(const std::filesystem::path& directory) {
  return {.adapter = has_usable_adapter(),
          .persistent_memory = kWithPmdk && !entries_of("/sys/bus/nd/devices", "region").empty(),
          .device = !entries_of("/dev", "dax").empty(),
          .disk = pmem::expect_local_disk(directory).has_value()};
}

Finding choice_finding(const Equipment& has) {
  const bool real = has.persistent_memory && (has.device || !has.adapter);
  std::string cure;
  if (has.persistent_memory && !real) {
    cure = "\"real\" is faster, and over RDMA it needs a devdax device (hw-setup.md)";
  } else if (!real && !has.disk) {
    cure = "this directory lies on no local disk: choose another one for the nodes";
  }
  return {
      "fabric and persistence", cure.empty() ? Finding::Level::ok : Finding::Level::note,
      formatted(R"(with other machines like this one: fabric = "{}", persistence = "{}" ({}, {}))",
                has.adapter ? "verbs" : "tcp", real ? "real" : "disk",
                has.adapter ? "an RDMA adapter" : "no RDMA adapter",
                has.persistent_memory ? "persistent memory" : "no persistent memory"),
      cure};
}

}  // namespace caisson::tools
