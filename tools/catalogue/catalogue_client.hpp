// SPDX-License-Identifier: BSD-3-Clause
// The catalogue, as commands read and change it.
#pragma once

#include "core/catalogue/messages.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

struct CatalogueChange {
  LogChoice choice;
  catalogue::Request request;
  double timeout_s = 60;
};

Result<catalogue::Catalogue> catalogue_of(const Cluster& cluster, bool with_access = false);
// Says on standard error if it has taken over the files, and which nodes have not confirmed it.
Result<Changed> change_cluster(const Cluster& cluster, const catalogue::Request& request,
                               Clock::duration timeout);
// The same as a whole command. `done` is its line for people.
Exit run_change(const CatalogueChange& change, const std::string& done, bool json);
void add_change_options(CLI::App* command, CatalogueChange& change);

Json replicas_json(ReplicaSet replicas);
Json changed_object(const Changed& changed);

}  // namespace caisson::tools
