# SPDX-License-Identifier: BSD-3-Clause
# caisson-sim, the simulator as a program (tests/simulator/program/README.md).
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_executable(caisson_sim_program ${sources})
set_target_properties(caisson_sim_program PROPERTIES OUTPUT_NAME caisson-sim
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
target_link_libraries(caisson_sim_program PRIVATE caisson_simulator caisson_pages)
target_compile_options(caisson_sim_program PRIVATE $<$<CONFIG:Release>:-O2>)
