// SPDX-License-Identifier: BSD-3-Clause
// A replica's own ring, as the message fabric uses it.
#pragma once

#include "pmem/file_region.hpp"
#include "transport/claims.hpp"
#include "transport/message/carrier.hpp"

namespace caisson::transport::message {

// Thread: the poller's.
class OwnRing {
 public:
  virtual ~OwnRing() = default;
  virtual pmem::Region& region() = 0;
  virtual void store(Offset at, Bytes bytes) = 0;
  // The application has stored these bytes under a claim.
  virtual void adopt(Offset at, size_t bytes) = 0;
  // Persists everything that was stored or adopted.
  virtual void persist() = 0;
  // As in Endpoint. False: the application can still store to the ring.
  virtual std::byte* claim(Offset at, size_t bytes) = 0;
  virtual bool revoke_claims() = 0;
};

// The ring of a file or a device. Stores go past the caches, so one fence persists them.
class MappedRing final : public OwnRing {
 public:
  explicit MappedRing(pmem::FileRegion& region) : region_(region), claims_(region) {}
  ~MappedRing() override { claims_.revoke(); }

  pmem::Region& region() override { return region_; }
  void store(Offset at, Bytes bytes) override {
    region_.store_ring(at, bytes.data(), bytes.size());
  }
  void adopt(Offset at, size_t bytes) override { region_.persist_ring(at, bytes); }
  void persist() override { pmem::store_fence(); }
  std::byte* claim(Offset at, size_t) override { return claims_.lend(at); }
  bool revoke_claims() override {
    claims_.revoke();
    return !claims_.stuck();
  }

 private:
  pmem::FileRegion& region_;
  Claims claims_;
};

}  // namespace caisson::transport::message
