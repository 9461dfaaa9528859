// SPDX-License-Identifier: BSD-3-Clause
// A file of an archive whose bytes the caller owns.
#pragma once

#include <algorithm>

#include "core/archive/folder.hpp"

namespace caisson::fuzz {

class FileInMemory final : public archive::File {
 public:
  explicit FileInMemory(std::vector<std::byte>& bytes) : bytes_(bytes) {}

  Result<void> read(uint64_t at_bytes, std::span<std::byte> out) const override {
    if (at_bytes > bytes_.size() || out.size() > bytes_.size() - at_bytes)
      return fail(Code::damaged, "it is cut short");
    std::ranges::copy(std::span(bytes_).subspan(at_bytes, out.size()), out.begin());
    return {};
  }
  Result<uint64_t> bytes() const override { return bytes_.size(); }
  void uncache() const override {}
  Result<void> write(uint64_t at_bytes, std::span<const std::byte> bytes) override {
    bytes_.resize(at_bytes);
    bytes_.insert(bytes_.end(), bytes.begin(), bytes.end());
    return {};
  }
  Result<void> shorten(uint64_t bytes) override {
    bytes_.resize(bytes);
    return {};
  }
  Result<void> flush() override { return {}; }

 private:
  std::vector<std::byte>& bytes_;
};

}  // namespace caisson::fuzz
