# SPDX-License-Identifier: BSD-3-Clause
# caisson-check, the judge of histories and of replica images (tests/checker/README.md). It links nothing of the
# engine, so that it cannot share a mistake with it.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
list(FILTER sources EXCLUDE REGEX "/main\\.cpp$")
caisson_add_library(caisson_checker SOURCES ${sources}
  PUBLIC nlohmann_json::nlohmann_json PRIVATE CLI11::CLI11)
caisson_large_units(32 caisson_checker)
target_compile_options(caisson_checker PRIVATE $<$<CONFIG:Release>:-O2>)
add_executable(caisson_check_program main.cpp)
set_target_properties(caisson_check_program PROPERTIES OUTPUT_NAME caisson-check
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
target_compile_options(caisson_check_program PRIVATE $<$<CONFIG:Release>:-O2>)
target_link_libraries(caisson_check_program PRIVATE caisson_checker)
