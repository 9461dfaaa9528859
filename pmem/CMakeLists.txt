# SPDX-License-Identifier: BSD-3-Clause
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
caisson_add_library(caisson_pmem SOURCES ${sources}
  PUBLIC Threads::Threads PRIVATE PkgConfig::libpmem2 PkgConfig::libisal)
