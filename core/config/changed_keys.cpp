// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/changed_keys.hpp"

#include <map>
#include <sstream>

#include "base/text.hpp"
#include "core/config/config.hpp"

namespace caisson::config {

namespace {

// to_toml() writes each key on one line, and an empty line before each table.
std::map<std::string, std::set<std::string>> lines_by_table(const EngineOptions& options) {
  std::map<std::string, std::set<std::string>> tables;
  std::istringstream text(to_toml(options) + "\n");
  std::string table;
  std::set<std::string> lines;
  for (std::string line; std::getline(text, line);) {
    if (line.empty()) {
      tables[table].merge(std::exchange(lines, {}));
    } else if (line.starts_with('[')) {
      table = line;
      std::erase_if(table, [](char c) { return c == '[' || c == ']'; });
    } else if (line.starts_with("id = ")) {
      table += formatted("[{}]", line);
    } else {
      lines.insert(line);
    }
  }
  return tables;
}

}  // namespace

std::set<std::string> changed_keys(const EngineOptions& before, const EngineOptions& after) {
  const auto one = lines_by_table(before), other = lines_by_table(after);
  std::set<std::string> keys;
  for (const auto& [these, those] : {std::pair(&one, &other), std::pair(&other, &one)}) {
    for (const auto& [table, lines] : *these) {
      const auto same = those->find(table);
      if (same == those->end()) keys.insert(table);
      for (const std::string& line : lines) {
        if (same != those->end() && !same->second.contains(line))
          keys.insert(table + "." + line.substr(0, line.find(' ')));
      }
    }
  }
  return keys;
}

}  // namespace caisson::config
