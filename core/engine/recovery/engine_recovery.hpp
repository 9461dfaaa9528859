// SPDX-License-Identifier: BSD-3-Clause
// Recovery by a voter after a quorum is lost for good (R43), or by a standby after all voters are
// lost (R14). This survivor goes on alone. Replicas that come back too late are refused, or
// prepared to be admitted again.
#pragma once

#include <vector>

#include "caisson/options.hpp"
#include "caisson/types.hpp"
#include "core/engine/fabrics/peer_regions.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/log/superblock_format.hpp"
#include "core/replication/recovery.hpp"
#include "core/replication/replica.hpp"

namespace caisson::engine {

using replication::Damage;
using replication::Trial;

// The highest term that is known outside of a log that is set back: the one that the operator has
// named, or that of this machine's clock (core/replication/term_jump.hpp).
Term term_known_outside(Term named);

// Has the stopped replica of `options` go on alone in `log`. Entries that only others held are
// lost. busy: it runs · exists: enough others exist for a quorum, so nothing needs to be given up ·
// denied: it cannot be seen whether they exist. A region that cannot be read, or whose disk may
// just not be mounted, counts as lost only if its replica is in `lost` · damaged, amnesia, denied:
// this replica is no sound basis · not_found, wrong_cluster, io, no_space.
Result<log::Recovered> recover_log(const EngineOptions& options, const LogOptions& log,
                                   ReplicaSet lost = {}, Trial trial = Trial::no, Term named = {},
                                   Damage damage = Damage::refused);

// Has the stopped standby of `options` take over in `log`. busy: it runs, or a voter of the primary
// runs, as far as can be seen · denied: it is no standby · damaged, amnesia, not_found,
// wrong_cluster, io, no_space.
Result<replication::Takeover> promote_log(const EngineOptions& options, const LogOptions& log,
                                          Trial trial = Trial::no, Term named = {});

// The last takeover or recovery of a peer, as its region or its status says.
struct WentOn {
  View view;
  replication::Adopted adopted;
  Term promised;
};

// Prepares the stopped replica of `options`, which was given up in `log`, to be admitted again.
// Entries that the others' log lacks go to its salvage area. Returns the last position that it has
// in common with them. `told` comes from peers whose regions cannot be seen. not_found: no peer
// says that it was given up · busy, trimmed, damaged, no_space, amnesia, wrong_cluster, io; denied,
// io …: a peer's region cannot be read.
Result<Position> readmit_log(const EngineOptions& options, const LogOptions& log,
                             Trial trial = Trial::no, std::vector<WentOn> told = {});

// wrong_view, if a peer's region says that a quorum was given up, and this replica's vote with it.
// Its log is out of date then.
Result<void> expect_not_left_behind(const EngineOptions& options, const LogOptions& log,
                                    const replication::ReplicaStatus& status,
                                    const std::vector<PeerRegion>& peers);

// amnesia, if a peer's region knows another region of this founder. In that case this one was
// recreated, and does not know what the first one acknowledged (P17).
Result<void> expect_first_region(const EngineOptions& options, const LogOptions& log,
                                 const replication::ReplicaStatus& status,
                                 const std::vector<PeerRegion>& peers);

}  // namespace caisson::engine
