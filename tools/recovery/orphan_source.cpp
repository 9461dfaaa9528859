// SPDX-License-Identifier: BSD-3-Clause
#include "tools/recovery/orphan_source.hpp"

#include "base/text.hpp"
#include "core/replication/replica.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/verify/verify.hpp"

namespace caisson::tools {

namespace {

// These limits are the highest that any log has (replication::ReplicaOptions).
const uint32_t kStreamsMax = replication::ReplicaOptions{}.streams_max;
const uint32_t kStreamWindow = replication::ReplicaOptions{}.stream_window;

class NodeSource final : public client::RemoteOrphans {
 public:
  NodeSource(std::unique_ptr<LogClient> client, uint64_t log_id)
      : RemoteOrphans(client->log(), log_id), client_(std::move(client)) {}

 private:
  const std::unique_ptr<LogClient> client_;
};

class FileSource final : public OrphanSource {
 public:
  FileSource(std::unique_ptr<const pmem::Region> region, const log::Superblock& superblock)
      : region_(std::move(region)),
        superblock_(superblock),
        log_(superblock.identity, log::Ring(region_->ring_data(), superblock.ring_bytes),
             kStreamsMax, kStreamWindow),
        records_(replication::read_salvage(region_->salvage())) {
    log_.reset(superblock.trim, {superblock.view_position, superblock.membership});
    const log::Scan found = log_.take_on();
    committed_ = std::min(std::max(found.hinted, superblock.committed), log_.batch_tail().position);
  }

  ReplicaId replica() const override { return superblock_.replica; }
  uint64_t log_id() const override { return superblock_.identity.log; }

  Result<Orphans> records() override {
    Orphans all;
    for (const auto& record : records_) all.records.push_back(replication::describe(record));
    all.area_bytes = region_->salvage().size();
    return all;
  }

  Result<void> discard(uint64_t) override {
    return fail(Code::unsupported,
                "a region file can only be read; start its replica, and name that with --dir and "
                "--replica");
  }

 private:
  Result<replication::OrphanPage> page(uint64_t record, const log::Cursor& from,
                                       OrphanPayloads payloads) override {
    replication::OrphanPageLimits limits;
    limits.payloads = payloads;
    for (const replication::SalvageRecord& each : records_) {
      if (each.slot.id != record) continue;
      return replication::read_orphans(each, from == log::Cursor{} ? each.before() : from, limits,
                                       log_, committed_);
    }
    return fail(Code::not_found, formatted("the region has no record {}", record));
  }

  std::unique_ptr<const pmem::Region> region_;
  log::Superblock superblock_;
  log::LogState log_;
  std::vector<replication::SalvageRecord> records_;
  Position committed_;
};

}  // namespace

Result<std::unique_ptr<OrphanSource>> orphans_of_node(const Cluster& cluster,
                                                      const std::string& log, ReplicaId replica) {
  auto client = std::make_unique<LogClient>(cluster, log, replica);
  const auto reached = client->reach(kCallTimeout);
  if (!reached) return tl::unexpected(reached.error());
  return std::make_unique<NodeSource>(std::move(client), reached->log.log);
}

Result<std::unique_ptr<OrphanSource>> orphans_of_file(const std::filesystem::path& path) {
  const auto file = find_region_file(path);
  if (!file) return tl::unexpected(file.error());
  auto region = open_offline(*file);
  if (!region) return tl::unexpected(region.error());
  const auto bytes = (*region)->read_superblock();
  if (!bytes) return tl::unexpected(bytes.error());
  const auto superblock = log::decode_superblock(*bytes);
  if (!superblock) return tl::unexpected(superblock.error());
  return std::make_unique<FileSource>(std::move(*region), *superblock);
}

std::string_view name(OrphanFate fate) {
  switch (fate) {
    case OrphanFate::absent: return "absent";
    case OrphanFate::present: return "present";
    case OrphanFate::replaced: return "replaced";
    case OrphanFate::unknown: return "unknown";
  }
  return "unknown";
}

}  // namespace caisson::tools
