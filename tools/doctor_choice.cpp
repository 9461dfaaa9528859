// SPDX-License-Identifier: BSD-3-Clause
#include "tools/doctor_choice.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "pmem/region_place.hpp"
#include "transport/verbs/device.hpp"

namespace caisson::tools {

Equipment equipment_here(const std::filesystem::path& directory) {
  const auto usable = [](const std::string& name) {
    transport::verbs::DeviceOptions options;
    options.name = name;
    return transport::verbs::Device::open(options).has_value();
  };
  return {.adapter = std::ranges::any_of(entries_of("/sys/class/infiniband", ""), usable),
          .persistent_memory = !entries_of("/sys/bus/nd/devices", "region").empty(),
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
