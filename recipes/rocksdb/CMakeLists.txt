# SPDX-License-Identifier: BSD-3-Clause
if(CAISSON_CLIENT_ONLY)
  return()
endif()

# The format, the rules and the checkpoint need no RocksDB, so their fuzzer and the commands are in every build.
caisson_add_library(caisson_rocksdb_rules PUBLIC caisson_checkpoint SOURCES catalog.cpp checkpoint_store.cpp
  rocksdb_format.cpp)
target_compile_options(caisson_rocksdb_rules PRIVATE $<$<CONFIG:Release>:-O2>)

# caisson::rocksdb is an archive of its own, so that no other user of caisson needs RocksDB.
pkg_check_modules(librocksdb QUIET IMPORTED_TARGET GLOBAL rocksdb>=7.8)
if(NOT librocksdb_FOUND)
  message(STATUS "caisson::rocksdb is not built, because RocksDB 7.8 or later (librocksdb-dev) is missing")
  return()
endif()
add_library(caisson_rocksdb STATIC applier.cpp database.cpp file_system.cpp guard.cpp
  guarded_db.cpp import.cpp info_log.cpp managed_deletions.cpp process.cpp rocksdb.cpp stall.cpp
  writer.cpp $<TARGET_OBJECTS:caisson_rocksdb_rules>)
caisson_large_units(64 caisson_rocksdb)
add_library(caisson::rocksdb ALIAS caisson_rocksdb)
target_link_libraries(caisson_rocksdb PUBLIC caisson PkgConfig::librocksdb PRIVATE $<BUILD_INTERFACE:caisson_flags>)
target_compile_options(caisson_rocksdb PRIVATE $<$<CONFIG:Release>:-O2> -fno-semantic-interposition)
set_target_properties(caisson_rocksdb PROPERTIES OUTPUT_NAME caisson-rocksdb EXPORT_NAME rocksdb
  EXCLUDE_FROM_ALL $<NOT:$<BOOL:${CAISSON_INSTALL}>>)
