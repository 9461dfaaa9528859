// SPDX-License-Identifier: BSD-3-Clause
// The fabric of nodes that send each other frames. Only the carriers of the frames differ between
// networks.
#pragma once

#include <memory>
#include <string>

#include "core/engine/fabrics/fabric.hpp"
#include "pmem/region.hpp"
#include "transport/message/connection.hpp"

namespace caisson::engine {

// The carriers of one node.
class Carriers {
 public:
  virtual ~Carriers() = default;
  virtual transport::message::Carrier& of_poller(uint32_t index) = 0;
  // The fault of the network, and its cure; empty: there is none. Thread: the housekeeper.
  virtual std::string trouble() const = 0;
};

// Gives peers access to `region`, which lies in `file`. `disk`: null unless that is on a disk.
Result<RegionAccess> connect_by_frames(transport::message::Dispatcher& dispatcher,
                                       const transport::message::MessageOptions& options,
                                       pmem::MappableRegion& region, pmem::FileRegion& file,
                                       pmem::DiskFile* disk = nullptr);

Result<std::unique_ptr<Fabric>> open_message_fabric(const FabricSetup& setup,
                                                    std::unique_ptr<Carriers> carriers);

}  // namespace caisson::engine
