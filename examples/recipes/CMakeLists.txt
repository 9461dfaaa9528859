# SPDX-License-Identifier: BSD-3-Clause
# One program for all examples of the recipes. Outside of this tree, link caisson::caisson instead.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_executable(caisson-recipes-example ${sources})
target_link_libraries(caisson-recipes-example PRIVATE caisson_recipes)
target_compile_options(caisson-recipes-example PRIVATE -O0)
set_target_properties(caisson-recipes-example PROPERTIES UNITY_BUILD_BATCH_SIZE 32
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
