# SPDX-License-Identifier: BSD-3-Clause
# The measurements that drive an RDMA adapter without the fabric. A fuzzer links them, too.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
if(NOT CAISSON_WITH_RDMA)
  set(sources "")
endif()
caisson_add_library(caisson_bench_verbs SOURCES ${sources} PUBLIC caisson_verbs caisson_log)
