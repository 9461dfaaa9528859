# SPDX-License-Identifier: BSD-3-Clause
# caisson-faulty, the program caisson with faults at named points (tests/fault_points/README.md); and the code that
# its processes share with the tests.
caisson_add_library(caisson_points SOURCES applied_state.cpp board.cpp)

file(GLOB sources CONFIGURE_DEPENDS main.cpp points_*.cpp)
add_executable(caisson_faulty ${sources})
set_target_properties(caisson_faulty PROPERTIES OUTPUT_NAME caisson-faulty
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
target_link_libraries(caisson_faulty PRIVATE caisson_points caisson_tools)
target_compile_options(caisson_faulty PRIVATE $<$<CONFIG:Release>:-O1>)
foreach(function fsync linkat rename posix_fallocate mremap)
  target_link_options(caisson_faulty PRIVATE LINKER:--wrap=${function})
endforeach()
