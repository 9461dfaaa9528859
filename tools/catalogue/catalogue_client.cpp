// SPDX-License-Identifier: BSD-3-Clause
#include "tools/catalogue/catalogue_client.hpp"

#include <cstdio>

#include "core/client/catalogue_calls.hpp"

namespace caisson::tools {

Result<catalogue::Catalogue> catalogue_of(const Cluster& cluster, bool with_access) {
  return client::ask_catalogue(LogClient(cluster, "").log(), with_access);
}

Result<Changed> change_cluster(const Cluster& cluster, const catalogue::Request& request,
                               Clock::duration timeout) {
  LogClient client(cluster, "");
  auto changed = client.log().reach().and_then([&] {
    return client::change_catalogue(
        client.log(), request,
        deadline_in(nanoseconds_of(std::max<Clock::duration>(timeout, kSearchMin))));
  });
  if (!changed) return changed;
  if (changed->adopted) {
    std::fprintf(
        stderr,
        "caisson: the cluster has a catalogue now. It has taken over the nodes, logs, ring sizes, "
        "quorums, retention and rights of the nodes' files, and counts in their place\n");
  }
  changed->unconfirmed.remove(request.node.id);
  if (!changed->unconfirmed.empty()) {
    std::fprintf(stderr,
                 "caisson: not confirmed by %s: the change takes effect there only once that is in "
                 "touch and well (caisson status)\n",
                 catalogue::text_of(changed->unconfirmed).c_str());
  }
  return changed;
}

Json replicas_json(ReplicaSet replicas) {
  Json all = Json::array();
  for_each(replicas, [&](ReplicaId id) { all.push_back(id.value); });
  return all;
}

Json changed_object(const Changed& changed) {
  return {{"ok", true},
          {"version", changed.version},
          {"adopted", changed.adopted},
          {"unconfirmed", replicas_json(changed.unconfirmed)}};
}

Exit run_change(const CatalogueChange& change, const std::string& done, bool json) {
  Progress progress(json);
  if (progress.due()) progress.show("the nodes are at work …");
  const auto changed = chosen_cluster(change.choice).and_then([&](const Cluster& cluster) {
    return change_cluster(cluster, change.request, milliseconds_of(change.timeout_s));
  });
  progress.clear();
  if (!changed) return report(changed.error(), json);
  json ? print_json(changed_object(*changed)) : print_text(done + "\n");
  return Exit::ok;
}

void add_change_options(CLI::App* command, CatalogueChange& change) {
  add_cluster_choice(command, change.choice);
  add_timeout(command, change.timeout_s, "how long to wait for the nodes");
}

}  // namespace caisson::tools
