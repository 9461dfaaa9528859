# SPDX-License-Identifier: BSD-3-Clause
# caisson_add_library(<name> SOURCES … [HOT <pattern>…] PUBLIC … PRIVATE …)
# A static library of the tree; an interface library while its folder holds no sources.
# HOT names the sources on the path of appends and reads, as patterns without .cpp. They keep the optimisation of the
# build, and small units, because in large ones pipelined appends were a quarter slower. The other sources are cold.
function(caisson_add_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;HOT;PUBLIC;PRIVATE" ${ARGN})
  if(NOT ARG_SOURCES)
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE caisson_flags ${ARG_PUBLIC} ${ARG_PRIVATE})
    return()
  endif()

  set(hot "")
  foreach(pattern IN LISTS ARG_HOT)
    file(GLOB matches ${pattern}.cpp)
    if(NOT matches)
      message(FATAL_ERROR "${name}: HOT ${pattern} matches no source")
    endif()
    list(APPEND hot ${matches})
  endforeach()
  set(parts ${name})
  # Nobody times the other builds, so there all sources are cold.
  if(hot AND NOT (CAISSON_SANITIZE OR CMAKE_BUILD_TYPE STREQUAL "Quickstart" OR CMAKE_CXX_FLAGS MATCHES "-fcoverage-mapping"))
    list(REMOVE_ITEM ARG_SOURCES ${hot})
    add_library(${name}_hot OBJECT ${hot})
    list(PREPEND ARG_SOURCES $<TARGET_OBJECTS:${name}_hot>)
    list(APPEND parts ${name}_hot)
  endif()
  add_library(${name} STATIC ${ARG_SOURCES})
  if(hot)
    caisson_cold(${name})
  endif()

  foreach(part IN LISTS parts)
    target_link_libraries(${part} PUBLIC caisson_flags ${ARG_PUBLIC} PRIVATE ${ARG_PRIVATE})
    # Neighbouring fields would be packed into vector registers. That takes more instructions than storing each field,
    # and a load of such a field right afterwards would have to wait for the store.
    target_compile_options(${part} PRIVATE -fno-tree-slp-vectorize)
    # Position-independent code would otherwise inline no function that has external linkage.
    target_compile_options(${part} PRIVATE -fno-semantic-interposition)
  endforeach()
endfunction()

# caisson_cold(<target>…): for code that no append and no read runs. It is compiled in the shortest time.
function(caisson_cold)
  caisson_large_units(64 ${ARGN})
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O1>)
  endforeach()
endfunction()

# caisson_large_units(<files in a unit> <target>…): for targets in which each unit pays many seconds for the same
# templates of asio, JSON, CLI11 or GoogleTest.
function(caisson_large_units files)
  if(CAISSON_LARGE_UNITS)
    set_target_properties(${ARGN} PROPERTIES UNITY_BUILD_BATCH_SIZE ${files})
  endif()
endfunction()

# caisson_objects(<variable> <target>): the target's objects as a generator expression, or nothing.
function(caisson_objects variable target)
  get_target_property(type ${target} TYPE)
  if(type STREQUAL "INTERFACE_LIBRARY")
    set(${variable} "" PARENT_SCOPE)
  elseif(TARGET ${target}_hot)
    set(${variable} $<TARGET_OBJECTS:${target}_hot> $<TARGET_OBJECTS:${target}> PARENT_SCOPE)
  else()
    set(${variable} $<TARGET_OBJECTS:${target}> PARENT_SCOPE)
  endif()
endfunction()

# caisson_add_messages(<name> <file.proto>…): protobuf messages as a library, included by their path
# from the root of the tree. The warning options of the tree do not apply to generated code.
function(caisson_add_messages name)
  if(NOT ARGN)
    add_library(${name} INTERFACE)
    return()
  endif()
  set(generated ${PROJECT_BINARY_DIR}/generated)
  file(MAKE_DIRECTORY ${generated})
  foreach(proto IN LISTS ARGN)
    cmake_path(RELATIVE_PATH proto BASE_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_VARIABLE stem)
    cmake_path(REMOVE_EXTENSION stem)
    set(outputs ${generated}/${stem}.pb.cc ${generated}/${stem}.pb.h)
    add_custom_command(OUTPUT ${outputs}
      COMMAND protobuf::protoc --cpp_out=${generated} -I${PROJECT_SOURCE_DIR} ${proto}
      DEPENDS ${proto} VERBATIM)
    list(APPEND sources ${outputs})
  endforeach()
  add_library(${name} STATIC ${sources})
  target_include_directories(${name} SYSTEM PUBLIC ${generated})
  target_link_libraries(${name} PUBLIC protobuf::libprotobuf)
endfunction()
