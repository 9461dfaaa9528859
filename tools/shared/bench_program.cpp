// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/bench_program.hpp"

#include <filesystem>

#include "tools/shared/process.hpp"

namespace caisson::tools {

CLI::App* add_bench_group(Commands& commands) {
  return commands.app.add_subcommand(std::string(kBenchCommand), "measure this machine")
      ->require_subcommand(1);
}

Result<std::string> program_beside(std::string_view name) {
  const auto own = own_program();
  if (!own) return tl::unexpected(own.error());
  const std::string path = std::filesystem::path(*own).replace_filename(name);
  std::error_code ignored;
  if (std::filesystem::exists(path, ignored)) return path;
  return fail(Code::unsupported,
              path +
                  " is missing, and the benchmarks need it: put caisson and caisson-bench of "
                  "one build into the same directory");
}

}  // namespace caisson::tools
