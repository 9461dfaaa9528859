# SPDX-License-Identifier: BSD-3-Clause
# Installs the public headers, one archive, the C library, the programs, a CMake package and pkg-config files. The
# archive holds the objects that the tree's own programs link, with some of their symbols renamed.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(objects "")
foreach(target caisson_base caisson_pmem caisson_transport caisson_verbs caisson_log caisson_messages caisson_core
        caisson_message_fabric caisson_archive caisson_engine_messages caisson_engine caisson_rules caisson_recipes)
  caisson_objects(of_target ${target})
  list(APPEND objects ${of_target})
endforeach()
add_library(caisson STATIC ${objects} core/api/static_objects.cpp)
add_library(caisson::caisson ALIAS caisson)
set_target_properties(caisson PROPERTIES LINKER_LANGUAGE CXX)
target_compile_features(caisson INTERFACE cxx_std_20)
target_include_directories(caisson INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(caisson
  PUBLIC tl::expected Threads::Threads
  PRIVATE PkgConfig::libpmem2 PkgConfig::libisal PkgConfig::hwloc PkgConfig::libibverbs
          PkgConfig::librdmacm OpenSSL::SSL OpenSSL::Crypto protobuf::libprotobuf)
set(private_symbols ${CMAKE_CURRENT_LIST_DIR}/CaissonPrivateSymbols.cmake)
add_custom_command(TARGET caisson POST_BUILD VERBATIM COMMAND ${CMAKE_COMMAND}
  -DARCHIVE=$<TARGET_FILE:caisson> -DNM=${CMAKE_NM} -DOBJCOPY=${CMAKE_OBJCOPY} -P ${private_symbols})
# A change of the script has to make the archive anew, and CMake ignores LINK_DEPENDS of an archive.
set_source_files_properties(core/api/static_objects.cpp PROPERTIES
  OBJECT_DEPENDS ${private_symbols} SKIP_UNITY_BUILD_INCLUSION ON)

# The C interface exports only the functions of caisson.h. It is never unloaded, because it installs a signal handler.
add_library(caisson_c SHARED core/c/c_api.cpp)
add_library(caisson::c ALIAS caisson_c)
target_include_directories(caisson_c INTERFACE
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(caisson_c PRIVATE caisson $<BUILD_INTERFACE:caisson_flags>)
target_link_options(caisson_c PRIVATE LINKER:--version-script=${PROJECT_SOURCE_DIR}/core/c/exports.map LINKER:-z,nodelete)
set_target_properties(caisson_c PROPERTIES OUTPUT_NAME caisson-c EXPORT_NAME c SOVERSION 1
  LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib EXCLUDE_FROM_ALL $<NOT:$<BOOL:${CAISSON_INSTALL}>>)

if(NOT CAISSON_INSTALL)
  return()
endif()
install(DIRECTORY include/caisson DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
install(TARGETS caisson caisson_c EXPORT CaissonTargets)
if(TARGET caisson_dpdk)
  install(TARGETS caisson_dpdk LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
endif()
if(TARGET caisson_cli)
  install(TARGETS caisson_cli caisson_bench RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
endif()
install(FILES scripts/monitoring/alerts.yml scripts/monitoring/dashboard.json
  DESTINATION ${CMAKE_INSTALL_DATADIR}/caisson/monitoring)

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/Caisson)
install(EXPORT CaissonTargets NAMESPACE caisson:: DESTINATION ${package_dir})
if(TARGET caisson_rocksdb)
  install(TARGETS caisson_rocksdb EXPORT CaissonRocksdbTargets)
  install(EXPORT CaissonRocksdbTargets NAMESPACE caisson:: DESTINATION ${package_dir})
endif()
configure_package_config_file(scripts/cmake/CaissonConfig.cmake.in CaissonConfig.cmake
  INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(CaissonConfigVersion.cmake COMPATIBILITY SameMinorVersion)
install(FILES ${PROJECT_BINARY_DIR}/CaissonConfig.cmake
  ${PROJECT_BINARY_DIR}/CaissonConfigVersion.cmake DESTINATION ${package_dir})
# Relative, so that an installed tree may be moved.
file(RELATIVE_PATH CAISSON_PREFIX_FROM_PC
  ${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
foreach(file caisson.pc caisson-c.pc)
  configure_file(scripts/cmake/${file}.in ${file} @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/${file} DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
endforeach()
