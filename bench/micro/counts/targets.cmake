# SPDX-License-Identifier: BSD-3-Clause
# The mock adapter, and the program that counts over it. bench/micro/count also adds these targets to the builds of
# earlier revisions, so they take only the engine from the tree that is built.
if(TARGET append_counts)
  return()
endif()
cmake_path(SET own_root NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../../..)
file(GLOB mock_sources CONFIGURE_DEPENDS ${own_root}/bench/verbs/mock/*.cpp)
add_library(caisson_mock_verbs SHARED ${mock_sources})
target_include_directories(caisson_mock_verbs PRIVATE ${own_root})
target_link_libraries(caisson_mock_verbs PRIVATE caisson_flags)
target_compile_features(caisson_mock_verbs PRIVATE cxx_std_23)

add_executable(append_counts ${CMAKE_CURRENT_LIST_DIR}/append_counts.cpp ${CMAKE_CURRENT_LIST_DIR}/stepped_clock.cpp)
target_compile_options(append_counts PRIVATE -idirafter ${own_root})
target_compile_features(append_counts PRIVATE cxx_std_23)
target_link_libraries(append_counts PRIVATE caisson_mock_verbs caisson_engine caisson_flags)
set_target_properties(caisson_mock_verbs append_counts PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bench)

# Instructions are counted with g++, whose attribute noipa clang lacks.
foreach(target caisson_mock_verbs append_counts)
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wno-unknown-attributes>)
endforeach()
