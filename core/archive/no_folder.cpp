// SPDX-License-Identifier: BSD-3-Clause
// The folder of an archive that keeps no entries.
#include "core/archive/folder.hpp"

namespace caisson::archive {

namespace {

class NoFile final : public File {
 public:
  Result<void> read(uint64_t /*at_bytes*/, std::span<std::byte> /*out*/) const override {
    return fail(Code::trimmed, "the log has no archive");
  }
  Result<uint64_t> bytes() const override { return 0; }
  void uncache() const override {}
  Result<void> write(uint64_t /*at_bytes*/, std::span<const std::byte> /*bytes*/) override {
    return {};
  }
  Result<void> shorten(uint64_t /*bytes*/) override { return {}; }
  Result<void> flush() override { return {}; }
};

class NoFolder final : public Folder {
 public:
  std::string path() const override { return {}; }
  bool keeps_entries() const override { return false; }
  Result<std::vector<std::string>> names() const override { return {}; }
  Result<std::unique_ptr<File>> open(const std::string& /*name*/, Use /*use*/) override {
    return std::make_unique<NoFile>();
  }
  Result<void> rename(const std::string& /*from*/, const std::string& /*to*/) override {
    return {};
  }
  Result<void> remove(const std::string& /*name*/) override { return {}; }
  Result<void> flush() override { return {}; }
  Room room() const override { return {}; }
};

}  // namespace

std::shared_ptr<Folder> no_folder() { return std::make_shared<NoFolder>(); }

}  // namespace caisson::archive
