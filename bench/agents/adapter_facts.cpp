// SPDX-License-Identifier: BSD-3-Clause
#include "bench/agents/adapter_facts.hpp"

#include <fstream>

#include "tools/shared/files.hpp"

namespace caisson::bench::agents {

Json adapter_facts(const std::filesystem::path& adapter, unsigned port) {
  const std::filesystem::path of_port = adapter / "ports" / std::to_string(port);
  Json facts{{"name", adapter.filename().string()}, {"port", port}};
  std::error_code error;
  if (const auto driver = read_symlink(adapter / "device/driver", error); !error)
    facts["driver"] = driver.filename().string();
  for (const auto& [key, file] : {std::pair{"firmware", adapter / "fw_ver"},
                                  {"kernel", "/proc/sys/kernel/osrelease"},
                                  {"rate", of_port / "rate"},
                                  {"pcie_speed", adapter / "device/current_link_speed"},
                                  {"pcie_width", adapter / "device/current_link_width"}}) {
    if (const std::string line = tools::first_line(file); !line.empty()) facts[key] = line;
  }
  std::map<std::string, uint64_t> counters;
  for (const char* folder : {"counters", "hw_counters"}) {
    for (const auto& file : std::filesystem::directory_iterator(of_port / folder, error)) {
      if (uint64_t count = 0; std::ifstream(file.path()) >> count)
        counters[file.path().filename()] = count;
    }
  }
  facts["counters"] = counters;
  return facts;
}

Json facts_since(const Json& before, Json after) {
  Json grown = Json::object();
  for (const auto& [name, count] : after.at("counters").items()) {
    const uint64_t earlier = before.at("counters").value(name, uint64_t{0});
    if (count > earlier) grown[name] = count.get<uint64_t>() - earlier;
  }
  after["counters"] = grown;
  return after;
}

std::string facts_text(const Json& facts) {
  std::string text = facts.at("name");
  for (const auto& [key, value] : facts.items()) {
    if (key != "name" && !value.is_object())
      text += ", " + key + " " + (value.is_string() ? value.get<std::string>() : value.dump());
  }
  return text;
}

}  // namespace caisson::bench::agents
