// SPDX-License-Identifier: BSD-3-Clause
// caisson-faulty: the program caisson, every part of which passes the points
// (tests/fault_points/README.md), and whose nodes run an application.
#include <string_view>

#include "core/engine/fault_hooks.hpp"
#include "tests/fault_points/application.hpp"
#include "tests/fault_points/points_hooks.hpp"
#include "tools/program.hpp"
#include "tools/shared/standard_streams.hpp"

int main(int argc, char** argv) {
  static caisson::points::PointsHooks hooks;  // outlives every engine
  caisson::engine::set_fault_hooks(hooks);
  // As `cluster start` does it.
  const bool node =
      argc >= 4 && argv[1] == std::string_view("node") && argv[2] == std::string_view("--config");
  if (node) {
    caisson::tools::prepare_standard_streams();
    return caisson::points::run_application(argv[3]);
  }
  return caisson::tools::run_program(argc, argv);
}
