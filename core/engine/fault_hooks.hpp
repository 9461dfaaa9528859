// SPDX-License-Identifier: BSD-3-Clause
// Lets tests replace the parts on which an engine stands. Each part passes here once, on its way
// from the fabric or the medium to the core, and the result is used. The library returns all parts
// unchanged. A test program wraps them in parts of its own, which die, stop or fail at named points
// (tests/fault_points/README.md). It costs one virtual call for each part that is opened, and
// nothing afterwards.
#pragma once

#include <cstdint>
#include <memory>

#include "core/control/messages.hpp"
#include "pmem/disk.hpp"
#include "pmem/region.hpp"
#include "transport/fabric.hpp"

namespace caisson::transport::message {
class Carrier;
}

namespace caisson::links {
class LinksHandler;
}
namespace caisson::threads {
struct Placement;
}

namespace caisson::engine {

class DirectMessageHandler;

enum class RegionUse : uint8_t {
  replica,   // the region of a replica that is about to run
  creation,  // a region that is being made for a replica
  backup,    // a backup that is being written
};

class FaultHooks {
 public:
  virtual ~FaultHooks() = default;
  // The returned part owns the given one.
  virtual std::unique_ptr<pmem::Region> region(std::unique_ptr<pmem::Region> made, RegionUse) {
    return made;
  }
  virtual std::unique_ptr<pmem::Disk> disk(std::unique_ptr<pmem::Disk> made) { return made; }
  // `region` is the one that region() returned for the same log. It outlives the endpoint.
  virtual std::unique_ptr<transport::Endpoint> endpoint(std::unique_ptr<transport::Endpoint> made,
                                                        const pmem::Region&) {
    return made;
  }
  virtual std::unique_ptr<transport::Heartbeats> heartbeats(
      std::unique_ptr<transport::Heartbeats> made) {
    return made;
  }
  virtual std::unique_ptr<transport::Postbox> postbox(std::unique_ptr<transport::Postbox> made) {
    return made;
  }
  virtual std::unique_ptr<control::Outbox> outbox(std::unique_ptr<control::Outbox> made) {
    return made;
  }
  // May seat the pollers as another machine would.
  virtual void place(threads::Placement& /*chosen*/) {}
  // The carrier of one poller. The returned one exists as long as the hooks.
  virtual transport::message::Carrier& carrier(transport::message::Carrier& made) { return made; }
  // `to` is the engine, which takes direct messages and those of links. The returned handler exists
  // as long as the hooks.
  virtual links::LinksHandler& arrivals(links::LinksHandler& to) { return to; }
  virtual DirectMessageHandler& arrivals(DirectMessageHandler& to) { return to; }
};

// The hooks of this process.
FaultHooks& fault_hooks();
// Call it before the first engine is created or opened. `other` outlives every engine.
void set_fault_hooks(FaultHooks& other);

}  // namespace caisson::engine
