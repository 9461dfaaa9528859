// SPDX-License-Identifier: BSD-3-Clause
// Options that several commands share.
#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <string>
#include <string_view>

#include "caisson/types.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/framing.hpp"

namespace caisson::tools {

// A replica, as an option names it.
inline ReplicaId id_of(unsigned number) { return ReplicaId{static_cast<uint8_t>(number)}; }

// The chosen log and its cluster.
struct LogChoice {
  std::string directory;      // of a cluster that `cluster start` made
  std::string configuration;  // or the file of a node or a client
  std::string log;            // "": the first log
  bool given() const { return !directory.empty() || !configuration.empty(); }
  std::string option() const;  // the given option, for commands in messages
};
// not_found, invalid, wrong_version.
Result<Cluster> chosen_cluster(const LogChoice& choice);
// The same for a command that only reads, so that the file may name mirrors. `replica` is the
// command's --replica.
Result<Cluster> chosen_for_reading(const LogChoice& choice, unsigned replica);

// --dir, which is required. An empty name is refused, because it most often comes from a shell
// variable without a value.
CLI::Option* add_directory(CLI::App* command, std::string& directory,
                           const std::string& description = "the cluster's directory");
// --dir or --config, one of which is required.
void add_cluster_choice(CLI::App* command, LogChoice& choice);
// An option for a position: a whole number from 1.
CLI::Option* add_position(CLI::App* command, const std::string& name, uint64_t& position,
                          const std::string& description);
// An option for a token, written as TERM:POSITION.
CLI::Option* add_token(CLI::App* command, const std::string& name, Token& token,
                       const std::string& description);
// --highest-token, for commands that set a log back.
void add_highest_token(CLI::App* command, Token& token);
void add_log_choice(CLI::App* command, LogChoice& choice);
void add_framing(CLI::App* command, Framing& framing);
void add_history(CLI::App* command, std::string& file);
CLI::Option* add_timeout(CLI::App* command, double& seconds, const std::string& description);

inline std::chrono::milliseconds milliseconds_of(double seconds) {
  return std::chrono::milliseconds(static_cast<int64_t>(seconds * 1000));
}

// invalid: there is no such level.
Result<Durability> parse_durability(std::string_view text);

// A stream's identity: a number other than 0, or any other text, which is hashed to a number.
uint64_t stream_id(std::string_view text);

}  // namespace caisson::tools
