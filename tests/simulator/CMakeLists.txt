# SPDX-License-Identifier: BSD-3-Clause
# The simulator (tests/simulator/README.md). The sources beside this file are its tests.
caisson_add_library(caisson_shadow_region SOURCES memory/shadow_region.cpp PUBLIC caisson_pmem)
file(GLOB fabric_sources CONFIGURE_DEPENDS fabric/*.cpp)
caisson_add_library(caisson_sim SOURCES ${fabric_sources} PUBLIC caisson_message_fabric caisson_shadow_region)

# What the tests and the program caisson-sim share.
file(GLOB world_sources CONFIGURE_DEPENDS world/*.cpp)
caisson_add_library(caisson_simulator SOURCES ${world_sources}
  PUBLIC caisson_core caisson_archive caisson_sim nlohmann_json::nlohmann_json)

add_subdirectory(program)
