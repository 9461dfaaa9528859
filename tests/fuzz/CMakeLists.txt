# SPDX-License-Identifier: BSD-3-Clause
# tests/fuzz/<name>_fuzz.cpp: with the preset fuzz on libFuzzer, otherwise with a driver that replays
# inputs, so that every build runs the seeds and some damaged ones as tests.
file(GLOB sources CONFIGURE_DEPENDS *_fuzz.cpp)
file(GLOB seed_sources CONFIGURE_DEPENDS *_seeds.cpp)

add_executable(make_seeds ${seed_sources})
target_link_libraries(make_seeds PRIVATE caisson_engine caisson_bench_verbs caisson_rocksdb_rules)
add_custom_target(fuzzers DEPENDS make_seeds)

# hosts_fuzz tests a file of tools/. It links only these files, and not all of tools/.
set(sources_hosts_fuzz hosts_file files process)
list(TRANSFORM sources_hosts_fuzz REPLACE "(.+)" "${PROJECT_SOURCE_DIR}/tools/shared/\\1.cpp")

set(corpora ${CMAKE_CURRENT_BINARY_DIR}/corpora)
add_test(NAME fuzz/seeds COMMAND make_seeds ${corpora})
set_tests_properties(fuzz/seeds PROPERTIES LABELS fuzz FIXTURES_SETUP fuzz_seeds)

if(NOT CAISSON_FUZZ)
  add_library(fuzz_replay OBJECT replay_main.cpp)
  target_link_libraries(fuzz_replay PRIVATE caisson_flags)
endif()
foreach(source IN LISTS sources)
  cmake_path(GET source STEM name)
  add_executable(${name} ${source} ${sources_${name}})
  target_link_libraries(${name} PRIVATE caisson_engine caisson_verbs caisson_checker caisson_rules)
  add_dependencies(fuzzers ${name})
  if(CAISSON_FUZZ)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    set(replay -runs=2000 -seed=1 ${corpora}/${name})
  else()
    target_link_libraries(${name} PRIVATE fuzz_replay)
    set(replay --mutants 2000 ${corpora}/${name})
  endif()
  add_test(NAME fuzz/${name} COMMAND ${name} ${replay})
  set_tests_properties(fuzz/${name} PROPERTIES LABELS fuzz FIXTURES_REQUIRED fuzz_seeds
    TIMEOUT ${CAISSON_TEST_TIMEOUT_S})
endforeach()
target_link_libraries(introduction_fuzz PRIVATE caisson_bench_verbs)
target_link_libraries(rocksdb_fuzz PRIVATE caisson_rocksdb_rules)
