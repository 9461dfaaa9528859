// SPDX-License-Identifier: BSD-3-Clause
// How one version of the catalogue follows from the one before.
#pragma once

#include "core/catalogue/messages.hpp"

namespace caisson::catalogue {

// The catalogue after a request, with its receipt. An error names the cure.
Result<Catalogue> after_request(Catalogue catalogue, const Request& request, const Presences& now);

// The catalogue after the steps that follow by themselves: a new log is ready, a larger ring is in
// force, a removed log is deleted. It may be the same.
Catalogue after_progress(Catalogue catalogue, const Presences& now);

// The catalogue with which one node goes on after the voters are lost.
Catalogue after_recovery(Catalogue catalogue, ReplicaId survivor, uint64_t record_id,
                         uint64_t wall_s);

// ---- For rules.cpp ----
// These two change only the catalogue's logs. `request` is one about logs.
Result<void> change_logs(Catalogue& catalogue, const Request& request, const Presences& now,
                         Receipt& receipt);
void advance_logs(Catalogue& catalogue, const Presences& now);
tl::unexpected<Error> no_such_log(const Catalogue& catalogue, const std::string& name);

}  // namespace caisson::catalogue
