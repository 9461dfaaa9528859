# SPDX-License-Identifier: BSD-3-Clause
# Clients need these, too, and nothing else of this folder.
caisson_add_library(caisson_sockets SOURCES buffered_socket.cpp openssl_use.cpp PUBLIC caisson_base PRIVATE OpenSSL::Crypto)
if(CAISSON_CLIENT_ONLY)
  return()
endif()

file(GLOB sources CONFIGURE_DEPENDS *.cpp shm/*.cpp)
list(FILTER sources EXCLUDE REGEX "/(buffered_socket|openssl_use)\\.cpp$")
caisson_add_library(caisson_transport SOURCES ${sources} PUBLIC caisson_pmem)

# The fabric of RDMA adapters.
if(CAISSON_WITH_RDMA)
  file(GLOB verbs_sources CONFIGURE_DEPENDS verbs/*.cpp)
  caisson_add_library(caisson_verbs SOURCES ${verbs_sources}
    PUBLIC caisson_transport PkgConfig::libibverbs PRIVATE PkgConfig::librdmacm)
else()
  caisson_add_library(caisson_verbs SOURCES verbs/method.cpp PUBLIC caisson_transport)
endif()
if(CAISSON_HAVE_RDMA_FLUSH)
  target_compile_definitions(caisson_verbs PUBLIC CAISSON_HAVE_RDMA_FLUSH)
endif()

# The message fabric, its TCP carrier, and the loader of its DPDK carrier.
include(GNUInstallDirs)
file(GLOB message_sources CONFIGURE_DEPENDS message/*.cpp tcp/*.cpp dpdk/*.cpp)
caisson_add_library(caisson_message_fabric SOURCES ${message_sources}
  PUBLIC caisson_transport caisson_sockets PRIVATE OpenSSL::Crypto)
set(library_directory CAISSON_LIBRARY_DIRECTORY="${CMAKE_INSTALL_LIBDIR}")
target_compile_definitions(caisson_message_fabric PRIVATE ${library_directory})

# Only this module links DPDK.
if(libdpdk_FOUND)
  file(GLOB module_sources CONFIGURE_DEPENDS dpdk/*.cpp dpdk/module/*.cpp)
  add_library(caisson_dpdk MODULE ${module_sources})
  caisson_large_units(64 caisson_dpdk)
  target_compile_definitions(caisson_dpdk PRIVATE ${library_directory})
  target_link_libraries(caisson_dpdk PRIVATE caisson_flags caisson_runtime tl::expected PkgConfig::libdpdk)
  set_target_properties(caisson_dpdk PROPERTIES OUTPUT_NAME caisson-dpdk CXX_VISIBILITY_PRESET hidden CXX_EXTENSIONS ON
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/${CMAKE_INSTALL_LIBDIR})
else()
  message(STATUS "libdpdk is missing, so the fabric \"dpdk\" is not built")
endif()
