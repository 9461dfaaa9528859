// SPDX-License-Identifier: BSD-3-Clause
// Takes the place of verbs_fabric.cpp and one_sided_feed.cpp in a build without rdma-core. It
// refuses every use of an adapter.
#include "base/parts.hpp"
#include "core/engine/fabrics/fabric.hpp"
#include "core/engine/fabrics/one_sided_feed.hpp"

namespace caisson::engine {

const FabricType kVerbsFabric{
    [](const EngineOptions&, const threads::Topology&) -> Result<threads::AdapterSite> {
      return tl::unexpected(lacks_rdma());
    },
    [](const FabricSetup&) -> Result<std::unique_ptr<Fabric>> {
      return tl::unexpected(lacks_rdma());
    },
    [](Code) { return lacks_rdma().message; }};

Result<std::shared_ptr<transport::verbs::Device>> FeedAdapter::device() {
  return tl::unexpected(lacks_rdma());
}

Result<std::unique_ptr<feed::Exposure>> FeedAdapter::expose(const log::LogState& /*state*/,
                                                            const std::string& /*reader*/) {
  return fail(Code::unsupported, "it was built without rdma-core");
}

std::unique_ptr<AwaitedRingReader> FeedAdapter::reader() { return nullptr; }

}  // namespace caisson::engine
