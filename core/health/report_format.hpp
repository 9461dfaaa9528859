// SPDX-License-Identifier: BSD-3-Clause
// The frame that carries a report on a control link: the bytes "\4CHR", which begin no protobuf
// message, and a Report of report.proto. Explained in docs/internals/format.md.
#pragma once

#include <string_view>

#include "core/health/report.hpp"

namespace caisson::health {

bool is_report_frame(std::string_view frame);
// The frame of a node with one network is larger than any packet, so it probes the MTU.
std::string encode(const Report& report);
// The link says who has sent the frame, so a node reports troubles only of itself. invalid.
Result<Report> decode_report(ReplicaId from, std::string_view frame);

}  // namespace caisson::health
