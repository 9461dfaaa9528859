# SPDX-License-Identifier: BSD-3-Clause
if(CAISSON_CLIENT_ONLY)
  return()
endif()

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
caisson_add_library(caisson_pmem SOURCES ${sources}
  HOT ab_slots disk_file disk_region file_region peer_mapping persist poison_guard ring_mapping
  PUBLIC caisson_base PRIVATE PkgConfig::libisal)
if(CAISSON_WITH_PMDK)
  target_link_libraries(caisson_pmem PRIVATE PkgConfig::libpmem2)
endif()

# A page may be lost within an atomic operation of TSan, which then holds a lock. The signal's handler would wait for it.
if(CAISSON_SANITIZE MATCHES thread)
  set_source_files_properties(poison_guard.cpp PROPERTIES COMPILE_OPTIONS -fno-sanitize=thread)
endif()
