// SPDX-License-Identifier: BSD-3-Clause
// Turns the runs of bench/peers/run into figures for each system, a table and a page.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "caisson/types.hpp"

namespace caisson::bench::peers {

using Json = nlohmann::ordered_json;

// Adds to each of `systems` its `version` and `figures`, medians over the rounds: `p50_ns` and
// `p99_ns` of 64 B with one outstanding; `appends_per_s` of 64 B, `batched_per_s` of atomic batches
// and `bytes_per_s` of 64 KiB, each at the number outstanding that was best. `faster` says how many
// times as fast caisson and its client are. A figure that was not measured is missing. If
// `disk` names a file system, each system has to say which copies it has `flushed`. invalid: what
// is wrong.
Result<Json> summarise(const Json& measured);

// Both take what summarise() returns. Names are shown as they are, whatever they consist of.
std::string to_markdown(const Json& result);
std::string to_html(const Json& result);

}  // namespace caisson::bench::peers
