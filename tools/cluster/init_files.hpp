// SPDX-License-Identifier: BSD-3-Clause
// Shared parts of the commands that write a directory for each machine.
#pragma once

#include <filesystem>
#include <functional>
#include <span>
#include <string>

#include "core/config/client_config.hpp"
#include "core/links/certs.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

// --metrics-port and --metrics-host. Each of `hosts_max` hosts on one machine gets the next port.
void add_metrics(CLI::App* command, MetricsOptions& metrics, size_t hosts_max);

// From NAME, NAME:PORT or [IPV6]:PORT. invalid.
Result<config::NodeAddress> host_named(const std::string& text, uint16_t port);

// Changes where `hosts[index]` listens, so that it collides with no other host on its machine.
void avoid_collisions(std::span<const config::NodeAddress> hosts, size_t index,
                      std::string& listen_host, MetricsOptions& metrics);

// Makes `home`, with the authority's certificate, and STEM.crt and STEM.key.
Result<void> make_home(const links::KeyPairFiles& authority, const std::filesystem::path& home,
                       const std::string& stem, const links::Identity& identity,
                       config::Scope scope = config::Scope::unlimited,
                       const links::Validity& validity = {});

// Calls `write` if the directory is empty or missing. After a failure it is so again. exists.
Result<void> fill_new_directory(const std::filesystem::path& directory,
                                const std::function<Result<void>()>& write);

}  // namespace caisson::tools
