# SPDX-License-Identifier: BSD-3-Clause
# The recipes (docs/use/recipes.md). They use only the public API. The rules are pure, and need no engine, so the simulator
# links them, too.
file(GLOB rule_sources CONFIGURE_DEPENDS rules/*.cpp)
caisson_add_library(caisson_rules SOURCES ${rule_sources} PUBLIC caisson_base)
file(GLOB recipe_sources CONFIGURE_DEPENDS *.cpp)
list(FILTER recipe_sources EXCLUDE REGEX "/apologies\\.cpp$")
caisson_add_library(caisson_client_recipes SOURCES ${recipe_sources} PUBLIC caisson_rules caisson_connecting)
caisson_large_units(64 caisson_rules caisson_client_recipes)
foreach(library caisson_rules caisson_client_recipes)
  target_compile_options(${library} PRIVATE $<$<CONFIG:Release>:-O2>)
endforeach()
if(CAISSON_CLIENT_ONLY)
  return()
endif()

# The files of a state on a replica's disk, for Store, RocksDB and backups.
file(GLOB checkpoint_sources CONFIGURE_DEPENDS checkpoint/*.cpp)
caisson_add_library(caisson_checkpoint SOURCES ${checkpoint_sources} PUBLIC caisson_base PRIVATE PkgConfig::libisal)

# All recipes. EarlyAppender keeps its journal in persistent memory, and a Store runs an engine, so the light client lacks
# them.
file(GLOB store_sources CONFIGURE_DEPENDS store/*.cpp)
caisson_add_library(caisson_recipes SOURCES apologies.cpp ${store_sources}
  PUBLIC caisson_client_recipes caisson_checkpoint caisson_engine)
caisson_large_units(64 caisson_checkpoint caisson_recipes)
foreach(library caisson_checkpoint caisson_recipes)
  target_compile_options(${library} PRIVATE $<$<CONFIG:Release>:-O2>)
endforeach()
