// SPDX-License-Identifier: BSD-3-Clause
#include "tests/simulator/world/archive_disk.hpp"

#include <algorithm>

#include "core/archive/segment_format.hpp"

namespace caisson::simtest {

namespace {

constexpr uint64_t kArchiveSectorBytes = 512;

}  // namespace

void ArchiveDisk::Content::write_back(uint64_t sector) {
  const uint64_t end =
      std::min({(sector + 1) * kArchiveSectorBytes, cached.size(), durable.size()});
  for (uint64_t at = sector * kArchiveSectorBytes; at < end; ++at) durable[at] = cached[at];
}

class ArchiveDisk::OpenFile final : public archive::File {
 public:
  OpenFile(ArchiveDisk& disk, std::shared_ptr<Content> content)
      : disk_(disk), content_(std::move(content)) {}

  Result<void> read(uint64_t at_bytes, std::span<std::byte> out) const override {
    if (at_bytes + out.size() > content_->cached.size())
      return fail(Code::damaged, "it is cut short");
    std::ranges::copy(std::span(content_->cached).subspan(at_bytes, out.size()), out.begin());
    return {};
  }
  Result<uint64_t> bytes() const override { return content_->cached.size(); }
  void uncache() const override {}

  Result<void> write(uint64_t at_bytes, std::span<const std::byte> bytes) override {
    disk_.before("archive write");
    const uint64_t end = at_bytes + bytes.size();
    if (end > content_->cached.size() + std::min(end, disk_.room().free_bytes))
      return fail(Code::no_space, "the disk is full");
    content_->cached.resize(std::max<uint64_t>(content_->cached.size(), end));
    std::ranges::copy(bytes, std::span(content_->cached).subspan(at_bytes).begin());
    for (uint64_t sector = at_bytes / kArchiveSectorBytes; sector * kArchiveSectorBytes < end;
         ++sector)
      content_->dirty.insert(sector);
    return {};
  }
  Result<void> shorten(uint64_t bytes) override {
    disk_.before("archive write");
    content_->cached.resize(bytes);
    return {};
  }
  Result<void> flush() override {
    disk_.before("archive flush");
    const std::set<uint64_t> dirty = std::exchange(content_->dirty, {});
    if (disk_.failing_flushes != 0) {
      --disk_.failing_flushes;
      return fail(Code::io, "the flush has failed");
    }
    content_->durable.resize(content_->cached.size());
    for (const uint64_t sector : dirty) content_->write_back(sector);
    const bool named = std::ranges::any_of(
        disk_.names_, [&](const auto& each) { return each.second == content_; });
    if (!named) return fail(Code::not_found, "it was deleted");
    return {};
  }

 private:
  ArchiveDisk& disk_;
  const std::shared_ptr<Content> content_;
};

Result<std::vector<std::string>> ArchiveDisk::names() const {
  std::vector<std::string> all;
  all.reserve(names_.size());
  for (const auto& [name, content] : names_) all.push_back(name);
  return all;
}

std::vector<std::string> ArchiveDisk::segments() const {
  std::vector<std::string> all = names().value();
  std::erase_if(all, [](const std::string& name) { return !archive::position_before(name); });
  return all;
}

Result<std::unique_ptr<archive::File>> ArchiveDisk::open(const std::string& name, Use use) {
  if (use == Use::create) {
    before("archive name");
    names_[name] = std::make_shared<Content>();
  }
  const auto found = names_.find(name);
  if (found == names_.end()) return fail(Code::not_found, name + " is missing");
  return std::make_unique<OpenFile>(*this, found->second);
}

Result<void> ArchiveDisk::rename(const std::string& from, const std::string& to) {
  before("archive name");
  const auto moved = names_.extract(from);
  if (moved.empty()) return fail(Code::not_found, from + " is missing");
  names_[to] = moved.mapped();
  return {};
}

Result<void> ArchiveDisk::remove(const std::string& name) {
  before("archive name");
  names_.erase(name);
  return {};
}

Result<void> ArchiveDisk::flush() {
  before("archive flush");
  durable_names_ = names_;
  return {};
}

archive::Room ArchiveDisk::room() const {
  if (capacity_bytes == UINT64_MAX) return {};
  uint64_t used_bytes = 0;
  for (const auto& [name, content] : names_) used_bytes += content->cached.size();
  return {capacity_bytes - std::min(capacity_bytes, used_bytes), capacity_bytes};
}

void ArchiveDisk::power_cut() {
  for (const auto& [name, content] : names_) {
    if (random_.permille(500)) durable_names_[name] = content;
  }
  std::erase_if(durable_names_, [&](const auto& each) {
    return !names_.contains(each.first) && random_.permille(500);
  });
  names_ = durable_names_;
  for (const auto& [name, content] : names_) {
    if (random_.permille(500)) content->durable.resize(content->cached.size());
    const uint64_t kept_permille = random_.below(3) * 490;
    for (const uint64_t sector : std::exchange(content->dirty, {})) {
      if (random_.permille(kept_permille)) content->write_back(sector);
    }
    content->cached = content->durable;
  }
}

void ArchiveDisk::flip_bit(const std::string& name, uint64_t at_bytes) {
  Content& content = *names_.at(name);
  content.cached.at(at_bytes) ^= std::byte{4};
  if (at_bytes < content.durable.size()) content.durable[at_bytes] ^= std::byte{4};
}

}  // namespace caisson::simtest
