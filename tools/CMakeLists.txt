# SPDX-License-Identifier: BSD-3-Clause
# The commands, those of bench/ among them, and the code that they share. Commands run once, so only the loops
# that benchmarks time are compiled for speed. The rest is compiled in large units, because most of the time goes into
# the templates of CLI11 and JSON, once for each unit.
file(GLOB shared CONFIGURE_DEPENDS shared/*.cpp)
file(GLOB benchmarks CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/bench/*.cpp)
file(GLOB commands CONFIGURE_DEPENDS *.cpp)
list(FILTER commands EXCLUDE REGEX "/main\\.cpp$|/processor\\.cpp$")
caisson_add_library(caisson_shared SOURCES ${shared}
  PUBLIC caisson_recipes CLI11::CLI11 nlohmann_json::nlohmann_json)
# allocations.cpp defines malloc() and others, which headers that follow in a unity build declare otherwise.
set_source_files_properties(${PROJECT_SOURCE_DIR}/bench/allocations.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set(timed allocations append_load cluster_leader features_run floor floor_stores frame_loop load_run paced_load
  reads_run recipes_run samples scan_run)
list(TRANSFORM timed REPLACE ".+" "${PROJECT_SOURCE_DIR}/bench/\\0.cpp")
list(REMOVE_ITEM benchmarks ${timed})
caisson_add_library(caisson_timed SOURCES ${timed} PUBLIC caisson_shared caisson_bench_verbs)
caisson_add_library(caisson_benchmarks SOURCES ${benchmarks} $<TARGET_OBJECTS:caisson_timed>
  PUBLIC caisson_shared caisson_bench_verbs)
caisson_add_library(caisson_tools SOURCES ${commands} PUBLIC caisson_benchmarks caisson_rocksdb_rules)
set_target_properties(caisson_shared caisson_timed caisson_benchmarks caisson_tools PROPERTIES UNITY_BUILD_BATCH_SIZE 32)
foreach(library caisson_shared caisson_benchmarks caisson_tools)
  target_compile_options(${library} PRIVATE $<$<CONFIG:Release>:-O1>)
endforeach()
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp)
  add_executable(caisson_cli main.cpp processor.cpp)
  # processor.cpp reports a processor that cannot run the rest of the program, so it must run there itself.
  set_source_files_properties(processor.cpp PROPERTIES COMPILE_OPTIONS -mno-sse3)
  set_target_properties(caisson_cli PROPERTIES OUTPUT_NAME caisson
    RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  target_link_libraries(caisson_cli PRIVATE caisson_tools)
endif()
