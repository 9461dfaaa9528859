// SPDX-License-Identifier: BSD-3-Clause
// Puts around each part that an engine stands on one that passes the points (points.hpp).
#pragma once

#include <memory>
#include <vector>

#include "core/engine/fault_hooks.hpp"
#include "core/engine/poller/poller.hpp"
#include "core/links/links.hpp"

namespace caisson::points {

class PointsHooks final : public engine::FaultHooks {
 public:
  std::unique_ptr<pmem::Region> region(std::unique_ptr<pmem::Region> made,
                                       engine::RegionUse use) override;
  std::unique_ptr<transport::Endpoint> endpoint(std::unique_ptr<transport::Endpoint> made,
                                                const pmem::Region& region) override;
  std::unique_ptr<transport::Heartbeats> heartbeats(
      std::unique_ptr<transport::Heartbeats> made) override;
  std::unique_ptr<transport::Postbox> postbox(std::unique_ptr<transport::Postbox> made) override;
  std::unique_ptr<control::Outbox> outbox(std::unique_ptr<control::Outbox> made) override;
  links::LinksHandler& arrivals(links::LinksHandler& to) override;
  engine::DirectMessageHandler& arrivals(engine::DirectMessageHandler& to) override;

 private:
  std::vector<std::unique_ptr<links::LinksHandler>> by_links_;
  std::vector<std::unique_ptr<engine::DirectMessageHandler>> by_direct_messages_;
};

}  // namespace caisson::points
