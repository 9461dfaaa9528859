# SPDX-License-Identifier: BSD-3-Clause
# Makes the build of scripts/quickstart short. The preset gives -O2 without debugging information. The units are those
# of the release build, so their unnamed namespaces agree whenever that build compiles.

# The script times no loop of these libraries.
set(unoptimised caisson_rules caisson_client_recipes caisson_recipes caisson_checkpoint caisson_rocksdb_rules caisson_verbs
  caisson_message_fabric caisson_shared caisson_tools caisson_bench_verbs caisson_benchmarks)
if(NOT CAISSON_WITH_RDMA)
  list(REMOVE_ITEM unoptimised caisson_bench_verbs)
endif()
foreach(library IN LISTS unoptimised ITEMS caisson_messages caisson_engine_messages)
  target_compile_options(${library} PRIVATE -O0)
endforeach()

# Only a failover runs code of these in a timed span.
foreach(library caisson_connecting caisson_archive)
  target_compile_options(${library} PRIVATE -O1)
endforeach()

# Every unit would take two seconds to read these headers. A precompiled header serves only one level of optimisation,
# and only libraries that have all definitions of its owner.
function(caisson_share_headers owner)
  target_precompile_headers(${owner} PRIVATE <algorithm> <array> <atomic> <chrono> <condition_variable> <deque>
    <filesystem> <functional> <map> <memory> <mutex> <optional> <set> <span> <sstream> <string> <thread>
    <unordered_map> <variant> <vector> <fmt/core.h> <tl/expected.hpp>)
  foreach(library IN LISTS ARGN)
    target_precompile_headers(${library} REUSE_FROM ${owner})
  endforeach()
endfunction()
caisson_share_headers(${unoptimised})
caisson_share_headers(caisson_base caisson_pmem caisson_transport caisson_log caisson_core caisson_archive caisson_connecting
  caisson_engine caisson_timed)

# Nothing of this build is installed, so it may link the compiled spdlog and fmt of this machine.
pkg_check_modules(spdlog REQUIRED IMPORTED_TARGET spdlog)
set_target_properties(caisson_spdlog PROPERTIES INTERFACE_COMPILE_DEFINITIONS "")
target_link_libraries(caisson_spdlog INTERFACE PkgConfig::spdlog)

# Some warnings depend on the optimisation, and the other builds report all that matter.
target_compile_options(caisson_flags INTERFACE -w)
