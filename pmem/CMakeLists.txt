# SPDX-License-Identifier: BSD-3-Clause
if(CAISSON_CLIENT_ONLY)
  return()
endif()

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
caisson_add_library(caisson_pmem SOURCES ${sources} PUBLIC caisson_base PRIVATE PkgConfig::libisal)
if(CAISSON_WITH_PMDK)
  target_link_libraries(caisson_pmem PRIVATE PkgConfig::libpmem2)
endif()
