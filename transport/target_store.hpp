// SPDX-License-Identifier: BSD-3-Clause
// The method of persisting by which a target's poller stores the bytes and answers for them.
#pragma once

#include <string_view>

namespace caisson::transport {

// As Endpoint::persists_by() names it. Such a fabric promises two things about target_cell(). After
// a completion, the cell is one that the target has published under the same grant. And the target
// sends its cell at once whenever it has validated more of the bytes that it has answered for.
inline constexpr std::string_view kTargetStore = "target_store";

}  // namespace caisson::transport
