# SPDX-License-Identifier: BSD-3-Clause
# caisson_add_library(<name> SOURCES … PUBLIC … PRIVATE …)
# A static library of the tree; an interface library while its folder holds no sources.
function(caisson_add_library name)
  cmake_parse_arguments(ARG "" "" "SOURCES;PUBLIC;PRIVATE" ${ARGN})
  if(ARG_SOURCES)
    add_library(${name} STATIC ${ARG_SOURCES})
    target_link_libraries(${name} PUBLIC caisson_flags ${ARG_PUBLIC} PRIVATE ${ARG_PRIVATE})
    # Neighbouring fields would be packed into vector registers. That takes more instructions than storing each field,
    # and a load of such a field right afterwards would have to wait for the store.
    target_compile_options(${name} PRIVATE -fno-tree-slp-vectorize)
    # Position-independent code would otherwise inline no function that has external linkage.
    target_compile_options(${name} PRIVATE -fno-semantic-interposition)
  else()
    add_library(${name} INTERFACE)
    target_link_libraries(${name} INTERFACE caisson_flags ${ARG_PUBLIC} ${ARG_PRIVATE})
  endif()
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
