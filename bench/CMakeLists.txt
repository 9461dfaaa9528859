# SPDX-License-Identifier: BSD-3-Clause
# The program caisson-bench, which `caisson bench` starts. Only the loops that it times are compiled for speed. The rest
# is compiled as tools/ is.
add_subdirectory(verbs)
set(folders agents append archive baselines client costs harness hosts leadership mirrors recipes store)
list(TRANSFORM folders APPEND /*.cpp)
file(GLOB benchmarks CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp ${folders})
# allocations.cpp defines malloc() and others, which headers that follow in a unity build declare otherwise.
set_source_files_properties(harness/allocations.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set(timed archive/history_run baselines/floor baselines/floor_stores baselines/frame_loop baselines/tcp_floor
  costs/features_run costs/reads_run costs/scan_run harness/allocations harness/append_load harness/samples
  hosts/cluster_leader recipes/recipes_run store/submits)
list(TRANSFORM timed APPEND .cpp)
set(model mirrors/mirror_model.cpp mirrors/model_member.cpp)
list(REMOVE_ITEM benchmarks main.cpp ${timed} ${model})
if(NOT CAISSON_WITH_RDMA)
  list(REMOVE_ITEM benchmarks baselines/bare_follower.cpp agents/pair_end.cpp)
endif()
caisson_add_library(caisson_mirror_model SOURCES ${model} PUBLIC caisson_engine)
caisson_add_library(caisson_pages SOURCES pages/html_page.cpp PUBLIC caisson_shared)
caisson_add_library(caisson_timed SOURCES ${timed} PUBLIC caisson_shared caisson_bench_verbs)
caisson_add_library(caisson_benchmarks SOURCES ${benchmarks} $<TARGET_OBJECTS:caisson_timed>
  PUBLIC caisson_shared caisson_bench_verbs caisson_mirror_model caisson_pages)
caisson_large_units(64 caisson_timed)
caisson_cold(caisson_pages caisson_benchmarks)

add_executable(caisson_bench main.cpp)
set_target_properties(caisson_bench PROPERTIES OUTPUT_NAME caisson-bench
  RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
target_link_libraries(caisson_bench PRIVATE caisson_benchmarks caisson_processor caisson_runtime)
# The target caisson_cli gives a program whose commands all work.
add_custom_target(caisson_cli)
add_dependencies(caisson_cli caisson_program caisson_bench)

# A sanitizer would have to be loaded before the mock adapter, and would take its writes for races.
if((CAISSON_BUILD_BENCH OR CAISSON_BUILD_TESTS) AND CMAKE_BUILD_TYPE STREQUAL "Release")
  include(micro/counts/targets.cmake)
  file(GLOB modelled CONFIGURE_DEPENDS modelled/*.cpp)
  add_executable(timed_link ${modelled} micro/counts/stepped_clock.cpp)
  target_link_libraries(timed_link PRIVATE caisson_mock_verbs caisson_bench_verbs caisson_engine caisson_flags)
endif()
if(NOT CAISSON_BUILD_BENCH)
  return()
endif()
# bench/micro/<name>_bench.cpp: one Google Benchmark program each. No test runs them, so they are built on request.
find_package(benchmark REQUIRED)
file(GLOB programs CONFIGURE_DEPENDS micro/*_bench.cpp)
add_custom_target(micro_benchmarks)
foreach(program IN LISTS programs)
  cmake_path(GET program STEM name)
  add_executable(${name} EXCLUDE_FROM_ALL ${program})
  add_dependencies(micro_benchmarks ${name})
  target_link_libraries(${name} PRIVATE caisson_log benchmark::benchmark)
endforeach()
target_link_libraries(fan_out_bench PRIVATE caisson_benchmarks)
