// SPDX-License-Identifier: BSD-3-Clause
// The status as JSON, which is also its form between a node and its clients.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "caisson/mirror_status.hpp"

namespace caisson::client {

std::string json_of(const monitoring::NodeStatus& status);
std::string json_of(const monitoring::LogStatus& status);
std::string json_of(const monitoring::Health& health);
std::string json_of(const monitoring::MirrorStatus& status);

// The answer of a node, with only its own logs. A text that is no JSON gives a discarded value.
nlohmann::json parse_answer(std::string_view json);

// The answer of a node. A field that it lacks stays empty, and an unknown one is ignored.
// invalid: this is no status.
Result<monitoring::NodeStatus> decode_status(std::string_view json);
Result<monitoring::MirrorStatus> decode_mirror_status(std::string_view json);  // the same
// The part of that answer about one log, with all its fields; "{}": there is none.
std::string log_part_of(std::string_view json, std::string_view log);

}  // namespace caisson::client
