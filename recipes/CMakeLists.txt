# SPDX-License-Identifier: BSD-3-Clause
# The recipes (docs/recipes.md). They use only the public API. The rules are pure, and need no engine, so the simulator
# links them, too.
file(GLOB rule_sources CONFIGURE_DEPENDS rules/*.cpp)
caisson_add_library(caisson_rules SOURCES ${rule_sources} PUBLIC caisson_base)
file(GLOB recipe_sources CONFIGURE_DEPENDS *.cpp)
caisson_add_library(caisson_recipes SOURCES ${recipe_sources} PUBLIC caisson_rules caisson_engine)
set_target_properties(caisson_rules caisson_recipes PROPERTIES UNITY_BUILD_BATCH_SIZE 32)
foreach(library caisson_rules caisson_recipes)
  target_compile_options(${library} PRIVATE $<$<CONFIG:Release>:-O2>)
endforeach()
