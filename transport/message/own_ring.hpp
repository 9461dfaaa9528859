// SPDX-License-Identifier: BSD-3-Clause
// A replica's own ring, as the message fabric uses it.
#pragma once

#include "pmem/region.hpp"
#include "transport/claims.hpp"

namespace caisson::transport::message {

// Thread: the poller's.
class OwnRing {
 public:
  virtual ~OwnRing() = default;
  virtual pmem::Region& region() = 0;
  // As in Endpoint. False: the application can still store to the ring.
  virtual std::byte* claim(Offset at, size_t bytes) = 0;
  virtual bool revoke_claims() = 0;
};

// The ring of a file, a device or a disk.
class MappedRing final : public OwnRing {
 public:
  explicit MappedRing(pmem::MappableRegion& region) : region_(region), claims_(region) {}
  ~MappedRing() override { claims_.revoke(); }

  pmem::Region& region() override { return region_; }
  std::byte* claim(Offset at, size_t) override { return claims_.lend(at); }
  bool revoke_claims() override {
    claims_.revoke();
    return !claims_.stuck();
  }

 private:
  pmem::MappableRegion& region_;
  Claims claims_;
};

}  // namespace caisson::transport::message
