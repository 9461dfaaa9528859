// SPDX-License-Identifier: BSD-3-Clause
// Reads the orphans of one replica (R15), a page at a time.
#pragma once

#include <functional>

#include "core/client/remote_log.hpp"
#include "core/replication/orphans.hpp"

namespace caisson::client {

class OrphanSource {
 public:
  virtual ~OrphanSource() = default;
  virtual ReplicaId replica() const = 0;
  virtual uint64_t log_id() const = 0;
  // The records of the salvage area, without their entries.
  virtual Result<Orphans> records() = 0;
  // Discards a record. not_found · not_yet: its entries may still be committed · unsupported: a
  // region file is only read.
  virtual Result<void> discard(uint64_t record) = 0;

  // Calls `visit` for every entry of a record in order; false ends the loop early. Returns false if
  // entries after the last one cannot be read any more.
  using Visit = std::function<Result<bool>(const OrphanEntry&)>;
  Result<bool> walk(uint64_t record, OrphanPayloads payloads, const Visit& visit);

 protected:
  // One page of a record's entries. The first page begins at a cursor that is all 0.
  virtual Result<replication::OrphanPage> page(uint64_t record, const log::Cursor& from,
                                               OrphanPayloads payloads) = 0;
};

// Of a running node.
class RemoteOrphans : public OrphanSource {
 public:
  // `log` is that of one replica, and `log_id` its number.
  RemoteOrphans(engine::RemoteLog& log, uint64_t log_id) : log_(log), log_id_(log_id) {}
  static Result<RemoteOrphans> open(engine::RemoteLog& log);

  ReplicaId replica() const override { return log_.only(); }
  uint64_t log_id() const override { return log_id_; }
  Result<Orphans> records() override;
  Result<void> discard(uint64_t record) override;

 private:
  Result<replication::OrphanPage> page(uint64_t record, const log::Cursor& from,
                                       OrphanPayloads payloads) override;

  engine::RemoteLog& log_;
  uint64_t log_id_;
};

}  // namespace caisson::client
