// SPDX-License-Identifier: BSD-3-Clause
// The disk of an archive. A power cut keeps any subset of its unflushed sectors and names. A flush
// that fails forgets its sectors, as Linux does: they can be read, but are never written.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "core/archive/folder.hpp"
#include "tests/simulator/fabric/sim_random.hpp"

namespace caisson::simtest {

class ArchiveDisk final : public archive::Folder {
 public:
  explicit ArchiveDisk(uint64_t seed = 1) : random_(seed) {}

  std::string path() const override { return "archive"; }
  Result<std::vector<std::string>> names() const override;
  Result<std::unique_ptr<archive::File>> open(const std::string& name, Use use) override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<void> remove(const std::string& name) override;
  Result<void> flush() override;
  archive::Room room() const override;

  void power_cut();
  std::vector<std::string> segments() const;  // their names, ascending
  uint64_t bytes_of(const std::string& name) const { return names_.at(name)->cached.size(); }
  void flip_bit(const std::string& name, uint64_t at_bytes);

  // Is called before each step: "archive write", "archive flush", "archive name".
  std::function<void(std::string_view call)> before = [](std::string_view) {};
  uint32_t failing_flushes = 0;  // the next ones of a file
  uint64_t capacity_bytes = UINT64_MAX;

 private:
  class OpenFile;
  struct Content {
    std::vector<std::byte> cached;
    std::vector<std::byte> durable;
    std::set<uint64_t> dirty;  // sectors
    void write_back(uint64_t sector);
  };
  using Names = std::map<std::string, std::shared_ptr<Content>>;

  transport::sim::Random random_;
  Names names_;
  Names durable_names_;
};

}  // namespace caisson::simtest
