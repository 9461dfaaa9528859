// SPDX-License-Identifier: BSD-3-Clause
#include "bench/program.hpp"

#include <charconv>
#include <cstring>
#include <optional>
#include <vector>

#include "bench/bench_command.hpp"
#include "bench/client/client_peers.hpp"
#include "bench/harness/load_node.hpp"
#include "bench/harness/system_call_tracer.hpp"
#include "bench/harness/system_calls.hpp"
#include "bench/store/node.hpp"
#include "tools/shared/bench_program.hpp"
#include "tools/shared/command_line.hpp"

namespace caisson::bench {

namespace {

// Runs a command that `bench` itself starts. Such commands are not for people, and therefore not in
// the help.
std::optional<int> run_hidden(int argc, const char* const* argv) {
  if (argc == 4 && argv[1] == kLoadCommand) return run_load_node(argv[2], argv[3]);
  if (argc == 3 && argv[1] == kTlsEchoCommand) return run_tls_echo(argv[2]);
  if (argc == 4 && argv[1] == kStoreNodeCommand)
    return run_store_node(argv[2], argv[3] == std::string_view("unlimited"));
  if (const auto host = run_bench_host(argc, argv)) return host;
  if (argc != 3 || argv[1] != kTraceCommand) return std::nullopt;
  int process = 0;
  std::from_chars(argv[2], argv[2] + std::strlen(argv[2]), process);
  return trace_system_calls(process);
}

}  // namespace

int run_bench_program(int argc, const char* const* argv) {
  tools::prepare_process();
  if (const auto hidden = run_hidden(argc, argv)) return *hidden;
  std::vector<const char*> words(argv, argv + argc);
  if (tools::command_word(argc, argv) != tools::kBenchCommand) {
    words.insert(words.begin() + 1, tools::kBenchCommand.data());
  }
  return tools::run_command_line(static_cast<int>(words.size()), words.data(), add_bench);
}

}  // namespace caisson::bench
