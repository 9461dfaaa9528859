# SPDX-License-Identifier: BSD-3-Clause
# The report is built with the tree, because a test covers it. The load generators need the libraries of the peers:
# bench/peers/run installs these, and switches CAISSON_BUILD_PEERS on in a build directory of its own.
caisson_add_library(caisson_peers_report SOURCES report.cpp PUBLIC caisson_pages)
target_compile_options(caisson_peers_report PRIVATE -O0)
if(NOT CAISSON_BUILD_PEERS)
  return()
endif()

set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
add_executable(caisson-peers-report report_main.cpp)
target_link_libraries(caisson-peers-report PRIVATE caisson_peers_report)

pkg_check_modules(libpmemlog REQUIRED IMPORTED_TARGET libpmemlog)
pkg_check_modules(hiredis REQUIRED IMPORTED_TARGET hiredis)
pkg_check_modules(raft REQUIRED IMPORTED_TARGET raft)
pkg_check_modules(libuv REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(grpc REQUIRED IMPORTED_TARGET grpc++)
find_package(RocksDB REQUIRED)
find_program(grpc_plugin grpc_cpp_plugin REQUIRED)

caisson_add_library(caisson_peers_load SOURCES load.cpp
  PUBLIC tl::expected CLI11::CLI11 nlohmann_json::nlohmann_json)
# Only the clock, without the rest of caisson_benchmarks, whose counting allocator would slow the peers down.
caisson_add_library(caisson_peers_clock SOURCES ${PROJECT_SOURCE_DIR}/bench/harness/samples.cpp
  PUBLIC tl::expected nlohmann_json::nlohmann_json)

set(generated ${PROJECT_BINARY_DIR}/generated)
set(etcd_proto ${CMAKE_CURRENT_SOURCE_DIR}/etcd.proto)
set(etcd_sources ${generated}/bench/peers/etcd.pb.cc ${generated}/bench/peers/etcd.grpc.pb.cc)
add_custom_command(OUTPUT ${etcd_sources}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${generated}
  COMMAND protobuf::protoc --cpp_out=${generated} --grpc_out=${generated}
          --plugin=protoc-gen-grpc=${grpc_plugin} -I${PROJECT_SOURCE_DIR} ${etcd_proto}
  DEPENDS ${etcd_proto} VERBATIM)
add_library(caisson_etcd_messages STATIC ${etcd_sources})
target_include_directories(caisson_etcd_messages SYSTEM PUBLIC ${generated})
target_link_libraries(caisson_etcd_messages PUBLIC protobuf::libprotobuf PkgConfig::grpc)
# Debian's Abseil includes <ciso646>, which GCC 16 answers with a #warning even in a system header.
target_compile_options(caisson_etcd_messages PUBLIC -Wno-cpp)

add_custom_target(caisson_peers DEPENDS caisson-peers-report)  # all that bench/peers/run needs
# caisson_add_load(<peer> <library>…): the program caisson-load-<peer> of <peer>_load.cpp.
function(caisson_add_load peer)
  string(REPLACE - _ stem ${peer})
  add_executable(caisson-load-${peer} ${stem}_load.cpp)
  target_link_libraries(caisson-load-${peer} PRIVATE caisson_peers_load ${ARGN})
  add_dependencies(caisson_peers caisson-load-${peer})
endfunction()
caisson_add_load(libpmemlog caisson_peers_clock PkgConfig::libpmemlog)
caisson_add_load(rocksdb caisson_peers_clock RocksDB::rocksdb-shared)
caisson_add_load(redis caisson_peers_clock PkgConfig::hiredis)
caisson_add_load(etcd caisson_peers_clock caisson_etcd_messages)
caisson_add_load(libraft caisson_peers_clock PkgConfig::raft PkgConfig::libuv)
caisson_add_load(caisson-client caisson_peers_clock caisson_recipes)
target_sources(caisson-load-caisson-client PRIVATE ${PROJECT_SOURCE_DIR}/bench/harness/verified_rate.cpp)
target_compile_definitions(caisson-load-libpmemlog PRIVATE PEER_VERSION="${libpmemlog_VERSION}")
target_compile_definitions(caisson-load-libraft PRIVATE PEER_VERSION="${raft_VERSION}")
