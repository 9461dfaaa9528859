// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/log_client.hpp"

#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/links/link_tls.hpp"

namespace caisson::tools {

ClientOptions client_options_of(const Cluster& cluster, Clock::duration timeout,
                                uint64_t no_quorum_after_ns) {
  ClientOptions options{.addresses = {},
                        .tls = cluster.client_tls(),
                        .cluster = cluster.uuid,
                        .name = cluster.client_name,
                        .timeout_ns = nanoseconds_of(timeout),
                        .no_quorum_after_ns = no_quorum_after_ns};
  options.mirrors = cluster.of_mirrors;
  for (const ClusterReplica& replica : cluster.replicas)
    options.addresses.push_back(config::address_text(replica.host, replica.port));
  return options;
}

Result<void> check_client_files(const Cluster& cluster) {
  const auto context = links::make_tls_context(cluster.client_tls());
  if (!context) return tl::unexpected(context.error());
  return {};
}

LogClient::LogClient(const Cluster& cluster, std::string log, ReplicaId only, Stay stay,
                     uint64_t no_quorum_after_ns)
    : context_(client_options_of(cluster, kCallTimeout, no_quorum_after_ns)),
      log_(context_, std::move(log), only) {
  if (stay == Stay::brief) context_.stay_briefly();
  for (const ClusterReplica& replica : cluster.replicas) {
    if (!cluster.of_mirrors) context_.learn({{replica.host, replica.port}, replica.id, true});
  }
  if (only != ReplicaId{} && !cluster.replica(only)) unknown_ = cluster.replica(only).error();
}

Result<LogClient::Reached> LogClient::reach(Clock::duration timeout) {
  return call<protocol::LogOpened>(protocol::OpenLog{log_.name()},
                                   std::max<Clock::duration>(timeout, kSearchMin))
      .map([&](protocol::LogOpened said) {
        return Reached{node(), std::move(said)};
      });
}

std::string LogClient::who(ReplicaId node) const {
  return context_.of_mirrors() ? "the mirror" : formatted("replica {}", node);
}

Error LogClient::worded(const Error& error) const {
  if (delivery_.refused) return {error.code, who() + ": " + error.message};
  const bool down = log_.only() != ReplicaId{} && error.code == Code::no_quorum;
  return {down ? Code::closed : error.code, error.message};
}

}  // namespace caisson::tools
