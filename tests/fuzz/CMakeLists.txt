# SPDX-License-Identifier: BSD-3-Clause
# All tests/fuzz/<name>_fuzz.cpp make one program, which runs the fuzzer that --fuzzer=<name>_fuzz names. With the
# preset fuzz it runs on libFuzzer. Otherwise a driver replays inputs, so that every build runs the seeds and some
# damaged ones as tests.
file(GLOB sources CONFIGURE_DEPENDS *_fuzz.cpp)
file(GLOB seed_sources CONFIGURE_DEPENDS *_seeds.cpp)

add_executable(make_seeds ${seed_sources})
target_link_libraries(make_seeds PRIVATE caisson_engine caisson_bench_verbs caisson_rocksdb_rules)
target_compile_options(make_seeds PRIVATE -O0)
caisson_large_units(32 make_seeds)

set(corpora ${CMAKE_CURRENT_BINARY_DIR}/corpora)
add_test(NAME fuzz/seeds COMMAND make_seeds ${corpora})
set_tests_properties(fuzz/seeds PROPERTIES LABELS fuzz FIXTURES_SETUP fuzz_seeds)

# Each source defines LLVMFuzzerTestOneInput, which gets the name of its file here.
foreach(source IN LISTS sources)
  cmake_path(GET source STEM name)
  string(APPEND names "CAISSON_FUZZER(${name})\n")
  file(STRINGS ${source} includes REGEX "^#include ")
  list(JOIN includes "\n" includes)
  string(APPEND headers "${includes}\n")
  string(APPEND unit "namespace of_${name} {\n#define LLVMFuzzerTestOneInput ${name}\n"
    "#include \"${source}\"\n#undef LLVMFuzzerTestOneInput\n}\n")
  set_source_files_properties(${source} PROPERTIES COMPILE_DEFINITIONS LLVMFuzzerTestOneInput=${name})
  if(CAISSON_FUZZ)
    set(replay -runs=2000 -seed=1)
  else()
    set(replay --mutants 2000)
  endif()
  add_test(NAME fuzz/${name} COMMAND fuzzer --fuzzer=${name} ${replay} ${corpora}/${name})
  set_tests_properties(fuzz/${name} PROPERTIES LABELS fuzz FIXTURES_REQUIRED fuzz_seeds)
endforeach()
file(CONFIGURE OUTPUT fuzzers.inc CONTENT "${names}")
# In the one unit, all headers come first. Each fuzzer then has a namespace of its own, for its using-directives.
if(CMAKE_UNITY_BUILD)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${sources})
  file(CONFIGURE OUTPUT fuzzers.cpp CONTENT "${headers}${unit}")
  set(sources ${CMAKE_CURRENT_BINARY_DIR}/fuzzers.cpp)
  set_source_files_properties(${sources} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()

add_executable(fuzzer chosen_fuzzer.cpp ${sources} ${PROJECT_SOURCE_DIR}/bench/hosts/hosts_file.cpp)
target_include_directories(fuzzer PRIVATE ${PROJECT_BINARY_DIR})
target_link_libraries(fuzzer PRIVATE caisson_engine caisson_bench_verbs caisson_checker caisson_rules caisson_rocksdb_rules)
target_compile_options(fuzzer PRIVATE $<$<CONFIG:Release>:-O1>)
if(CAISSON_FUZZ)
  target_link_options(fuzzer PRIVATE -fsanitize=fuzzer)
  # hosts_fuzz needs only these files of tools/, and this build compiles no others.
  foreach(file files process)
    target_sources(fuzzer PRIVATE ${PROJECT_SOURCE_DIR}/tools/shared/${file}.cpp)
  endforeach()
else()
  target_sources(fuzzer PRIVATE replay_main.cpp)
  target_link_libraries(fuzzer PRIVATE caisson_shared)
endif()
add_custom_target(fuzzers DEPENDS make_seeds fuzzer)
