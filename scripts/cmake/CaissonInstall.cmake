# SPDX-License-Identifier: BSD-3-Clause
# Installs the public headers, the libraries, the programs, a CMake package and pkg-config files. Each library comes
# whole, and light for programs that only connect (docs/start/packages.md). An archive holds the objects that the tree's own
# programs link, with some of their symbols renamed.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(private_symbols ${CMAKE_CURRENT_LIST_DIR}/CaissonPrivateSymbols.cmake)
set(public_headers $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
# A change of the script has to make the archives anew, and CMake ignores LINK_DEPENDS of an archive.
set_source_files_properties(core/api/static_objects.cpp PROPERTIES
  OBJECT_DEPENDS ${private_symbols} SKIP_UNITY_BUILD_INCLUSION ON)

# caisson_add_archive(<target> <name in caisson::> <file> <library of the tree>…)
function(caisson_add_archive target exported file)
  foreach(part IN LISTS ARGN)
    caisson_objects(of_part ${part})
    list(APPEND objects ${of_part})
  endforeach()
  add_library(${target} STATIC ${objects} core/api/static_objects.cpp)
  add_library(caisson::${exported} ALIAS ${target})
  set_target_properties(${target} PROPERTIES LINKER_LANGUAGE CXX OUTPUT_NAME ${file} EXPORT_NAME ${exported})
  # Programs for the earlier releases are written in C++20, so the public headers need no more.
  target_compile_features(${target} INTERFACE cxx_std_20)
  target_include_directories(${target} INTERFACE ${public_headers})
  target_link_libraries(${target}
    PUBLIC tl::expected Threads::Threads PRIVATE OpenSSL::SSL OpenSSL::Crypto protobuf::libprotobuf)
  add_custom_command(TARGET ${target} POST_BUILD VERBATIM COMMAND ${CMAKE_COMMAND}
    -DARCHIVE=$<TARGET_FILE:${target}> -DNM=${CMAKE_NM} -DOBJCOPY=${CMAKE_OBJCOPY} -P ${private_symbols})
endfunction()

file(GLOB c_sources CONFIGURE_DEPENDS core/c/*.cpp)
list(FILTER c_sources EXCLUDE REGEX "/c_engine\\.cpp$")
add_library(caisson_c_calls OBJECT EXCLUDE_FROM_ALL ${c_sources})
target_link_libraries(caisson_c_calls PRIVATE caisson_flags tl::expected)
caisson_cold(caisson_c_calls)  # each function only hands its arguments on

# caisson_add_c_library(<target> <name in caisson::> <file> <archive> <source>…)
# It exports only the functions of the C headers. It is never unloaded, because its threads and handlers stay.
function(caisson_add_c_library target exported file archive)
  add_library(${target} SHARED $<TARGET_OBJECTS:caisson_c_calls> ${ARGN})
  add_library(caisson::${exported} ALIAS ${target})
  target_include_directories(${target} INTERFACE ${public_headers})
  target_link_libraries(${target} PRIVATE ${archive} $<BUILD_INTERFACE:caisson_flags> $<BUILD_INTERFACE:caisson_runtime>)
  target_link_options(${target} PRIVATE
    LINKER:--version-script=${PROJECT_SOURCE_DIR}/core/c/exports.map LINKER:-z,nodelete)
  # clang leaves the symbols of a sanitizer to the program, and a project around this one may ask for a sanitizer.
  if(PROJECT_IS_TOP_LEVEL AND NOT CAISSON_SANITIZE AND NOT CAISSON_FUZZ AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
    target_link_options(${target} PRIVATE LINKER:-z,defs)
  endif()
  set_target_properties(${target} PROPERTIES OUTPUT_NAME ${file} EXPORT_NAME ${exported} SOVERSION 1 LINKER_LANGUAGE CXX
    LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib EXCLUDE_FROM_ALL $<NOT:$<BOOL:${CAISSON_INSTALL}>>)
endfunction()

set(client_parts caisson_base caisson_views caisson_sockets caisson_engine_messages caisson_connecting caisson_rules
  caisson_client_recipes)
caisson_add_archive(caisson_client client caisson-client ${client_parts})
caisson_add_c_library(caisson_client_c client_c caisson-client-c caisson_client)

if(NOT CAISSON_CLIENT_ONLY)
  caisson_add_archive(caisson caisson caisson ${client_parts} caisson_pmem caisson_transport caisson_verbs caisson_log
    caisson_messages caisson_core caisson_message_fabric caisson_archive caisson_engine caisson_checkpoint caisson_recipes)
  set(engine_flags "")
  foreach(module IN LISTS CAISSON_ENGINE_MODULES)
    target_link_libraries(caisson PRIVATE PkgConfig::${module})
    list(APPEND engine_flags ${${module}_LDFLAGS})
  endforeach()
  list(TRANSFORM CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES PREPEND -L OUTPUT_VARIABLE implied)
  list(REMOVE_ITEM engine_flags ${implied})
  list(REMOVE_DUPLICATES engine_flags)
  list(JOIN engine_flags " " CAISSON_PC_ENGINE_LIBS)
  caisson_add_c_library(caisson_c c caisson-c caisson core/c/c_engine.cpp)
endif()

if(NOT CAISSON_INSTALL)
  return()
endif()
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/Caisson)
# Relative, so that an installed tree may be moved.
file(RELATIVE_PATH CAISSON_PREFIX_FROM_PC
  ${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
if(TARGET absl::base)
  set(CAISSON_PC_REQUIRES protobuf)  # which names the libraries of Abseil
endif()

# caisson_install(<export> TARGETS <target>… [PKG_CONFIG <module>…])
# Targets with other dependencies are in another export, because CaissonConfig.cmake can load only a whole export.
function(caisson_install export)
  cmake_parse_arguments(ARG "" "" "TARGETS;PKG_CONFIG" ${ARGN})
  install(TARGETS ${ARG_TARGETS} EXPORT ${export})
  install(EXPORT ${export} NAMESPACE caisson:: DESTINATION ${package_dir})
  foreach(module IN LISTS ARG_PKG_CONFIG)
    configure_file(scripts/cmake/${module}.pc.in ${module}.pc @ONLY)
    install(FILES ${PROJECT_BINARY_DIR}/${module}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
  endforeach()
endfunction()

install(DIRECTORY include/caisson DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
configure_package_config_file(scripts/cmake/CaissonConfig.cmake.in CaissonConfig.cmake
  INSTALL_DESTINATION ${package_dir})
# A program that asks for 0.1 builds with every later release.
write_basic_package_version_file(CaissonConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/CaissonConfig.cmake
  ${PROJECT_BINARY_DIR}/CaissonConfigVersion.cmake DESTINATION ${package_dir})
caisson_install(CaissonClientCTargets TARGETS caisson_client_c PKG_CONFIG caisson-client-c)
caisson_install(CaissonClientTargets TARGETS caisson_client PKG_CONFIG caisson-client)
if(CAISSON_CLIENT_ONLY)
  return()
endif()

caisson_install(CaissonTargets TARGETS caisson caisson_c PKG_CONFIG caisson caisson-c)
if(TARGET caisson_rocksdb)
  caisson_install(CaissonRocksdbTargets TARGETS caisson_rocksdb)
endif()
if(TARGET caisson_dpdk)
  install(TARGETS caisson_dpdk LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
endif()
if(TARGET caisson_cli)
  install(TARGETS caisson_program caisson_bench RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
endif()
install(FILES scripts/monitoring/alerts.yml scripts/monitoring/dashboard.json
  DESTINATION ${CMAKE_INSTALL_DATADIR}/caisson/monitoring)
