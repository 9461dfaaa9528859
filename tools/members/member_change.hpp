// SPDX-License-Identifier: BSD-3-Clause
// Changes of the members in all logs of a node, for the commands that are made of several.
#pragma once

#include "tools/members/member_view.hpp"

namespace caisson::tools {

// ---- member_command.cpp ----

struct ChangeOptions {
  LogChoice choice;
  unsigned replica = 0;
  unsigned by = 0;
  bool learner = false;
  bool standby = false;
  bool accept_loss = false;
  bool fewer_voters = false;
  bool for_good = false;
  double timeout_s = 60;
};

// As `member add` and `member remove`. They return the view of each log, and print it unless
// `quiet`.
Result<Json> add_to_logs(const ChangeOptions& options, bool quiet);
Result<Json> remove_from_logs(const ChangeOptions& options, bool quiet);
// Repeats the request until `to` leads.
Result<void> transfer_lead(const Cluster& cluster, const std::string& log, ReplicaId to,
                           Clock::time_point deadline);

// ---- member_parts.cpp: the steps that the catalogue needs around such a change ----

// Returns the logs that the change is about, once its new member has a region of each. `log`: only
// that one, unless it is empty. `patience` counts for each log.
Result<std::vector<std::string>> prepare_members(const Cluster& cluster, const std::string& log,
                                                 const MemberChange& change,
                                                 Clock::duration patience);
// Gives the nodes the same parts in the catalogue. `for_good`: a removed one leaves the cluster.
Result<void> record_parts(const Cluster& cluster, const MemberChange& change, bool for_good,
                          Clock::time_point deadline);

}  // namespace caisson::tools
