// SPDX-License-Identifier: BSD-3-Clause
#include "tools/program.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <vector>

#include "base/parts.hpp"
#include "caisson/caisson.hpp"
#include "tools/commands.hpp"
#include "tools/recipes/lease_guard.hpp"
#include "tools/shared/bench_program.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/command_line.hpp"

namespace caisson::tools {

namespace {

struct NoOptions {};

Exit run_version(const NoOptions&, bool json) {
  if (json) {
    std::vector<std::string> fabrics{"shm", "verbs", "dpdk", "tcp"};
    std::vector<std::string> persistence{"emulated", "real", "disk"};
    if (!kWithRdma) std::erase(fabrics, "verbs");
    if (!kWithPmdk) std::erase(persistence, "real");
    print_json({{"ok", true},
                {"version", version()},
                {"compiler", __VERSION__},
                {"fabrics", fabrics},
                {"persistence", persistence}});
  } else {
    std::printf("caisson %s\n", std::string(version()).c_str());
  }
  return Exit::ok;
}

void add_commands(Commands& commands, const std::vector<std::string>& program) {
  add_cluster(commands);
  add_append(commands);
  add_read(commands);
  add_log_position(commands);
  add_map(commands);
  add_lock(commands, program);
  add_status(commands);
  add_member(commands);
  add_may_stop(commands);
  add_recover(commands);
  add_leader(commands);
  add_member_init(commands);
  add_cluster_recover(commands);
  add_spread(commands);
  add_access(commands);
  add_node(commands);
  add_mirror(commands);
  add_log_files(commands);
  add_salvage(commands);
  add_backup(commands);
  add_restore(commands);
  add_rocksdb(commands);
  add_transactions(commands);
  add_bench_group(commands);  // for the help only
  add_doctor(commands);
  add_cert(commands);
  add_version(commands);
}

// Replaces this process by caisson-bench, with the same arguments. Returns only if that fails.
Error become_bench(int argc, const char* const* argv) {
  auto program = program_beside(kBenchProgram);
  if (!program) return program.error();
  std::vector<char*> arguments{program->data()};
  for (int i = 1; i < argc; ++i) arguments.push_back(const_cast<char*>(argv[i]));
  arguments.push_back(nullptr);
  execv(program->c_str(), arguments.data());
  const int why = errno;
  return {why == EACCES ? Code::denied : Code::io, *program + " cannot be started (" +
                                                       std::strerror(why) +
                                                       "): check its rights, or install it again"};
}

}  // namespace

void add_version(Commands& commands) {
  commands.add(commands.app, "version", "print the version", "  caisson version --json\n",
               std::make_shared<NoOptions>(), run_version);
}

int run_program(int argc, const char* const* argv) {
  run_if_lease_guard(argc, argv);
  prepare_process();
  const std::string_view command = command_word(argc, argv);
  if (command == kBenchCommand || (argc > 1 && is_bench_host_command(argv[1]))) {
    return static_cast<int>(report(become_bench(argc, argv), wants_json(argc, argv)));
  }
  // CLI11 must not see the program of `lock`, because it splits a word like "[ -f a,b ]".
  const char* const* const end = argv + argc;
  const char* const* const mark =
      command == "lock" ? std::find(argv, end, std::string_view("--")) : end;
  // An empty variable in a script must not hold the lock for ever.
  if (end - mark == 1) {
    return static_cast<int>(
        report_usage("no program follows --: name one, or leave out --", wants_json(argc, argv)));
  }
  const std::vector<std::string> program(mark == end ? end : mark + 1, end);
  return run_command_line(static_cast<int>(mark - argv), argv,
                          [&](Commands& commands) { add_commands(commands, program); });
}

}  // namespace caisson::tools
