// SPDX-License-Identifier: BSD-3-Clause
// The configuration file of a mirror (docs/operate/mirrors.md). Errors are as in config.hpp.
#pragma once

#include "caisson/client.hpp"
#include "caisson/mirror.hpp"
#include "core/config/config.hpp"

namespace caisson::config {

// A command beside the mirror is the client "mirror-NAME".
inline constexpr size_t kMirrorNameBytesMax = 56;
inline constexpr size_t kSourcesMax = 32;

bool mirror_name_allowed(std::string_view name);

// The options of a lone node that has the same settings, as far as a node has them. A mirror shares
// their rules, its archives, its links and its log file with nodes.
EngineOptions as_node(const MirrorOptions& mirror);
// A client of that mirror on its own machine.
ClientOptions client_beside(const MirrorOptions& mirror);

std::optional<Violation> find_violation(const MirrorOptions& options);
bool is_mirror_config(std::string_view text);
Result<MirrorOptions> parse_mirror_config(std::string_view text, std::string_view source,
                                          const std::filesystem::path& base = {});
Result<MirrorOptions> load_mirror_config(const std::filesystem::path& path);
std::string to_toml(const MirrorOptions& options);

}  // namespace caisson::config
