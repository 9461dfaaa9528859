// SPDX-License-Identifier: BSD-3-Clause
// Writes values and tables of configuration files.
#pragma once

#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/options.hpp"

namespace caisson::engine {

std::string toml_string(std::string_view text);
std::string toml_bytes(uint64_t bytes);
// These two write nothing for an empty value.
void write_text(std::ostream& out, std::string_view key, const std::string& value);
void write_words(std::ostream& out, std::string_view key, const std::vector<std::string>& words);

// The parts that the files of nodes and of mirrors have in common.
void write_verbs(std::ostream& out, const VerbsOptions& verbs);
void write_tls(std::ostream& out, const TlsOptions& tls);
void write_history(std::ostream& out, const LogOptions& log);
void write_metrics(std::ostream& out, const MetricsOptions& metrics);

}  // namespace caisson::engine
