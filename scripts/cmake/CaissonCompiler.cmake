# SPDX-License-Identifier: BSD-3-Clause
# The compiler and its C++ library: their least versions, and how a binary carries that library to other machines.

if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16) OR
   (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "caisson needs GCC 16 or clang 22, and ${CMAKE_CXX_COMPILER} has the version "
    "${CMAKE_CXX_COMPILER_VERSION}. Put a newer one first on PATH, or name it in CC and CXX. Then remove ${CMAKE_BINARY_DIR}")
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  try_compile(library_is_new SOURCE_FROM_CONTENT library.cpp [[
    #include <version>
    #if defined(_GLIBCXX_RELEASE) && _GLIBCXX_RELEASE < 16
    #error too old
    #endif
    int main() {}]] NO_CACHE)
  if(NOT library_is_new)
    message(FATAL_ERROR "clang does not find the C++ library of GCC 16. Add --gcc-install-dir=DIR to CXXFLAGS, where DIR "
      "is the directory of the file that `g++ -print-libgcc-file-name` names. Then remove ${CMAKE_BINARY_DIR}")
  endif()
endif()

# A GCC that was built for an old glibc, as that of conda-forge, lets a condition variable wait by the wall clock. A clock
# that is set back would then hold up every thread with a timeout.
add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)

option(CAISSON_OWN_RUNTIME "Link libstdc++ into the programs and shared libraries, so that they run without GCC 16" OFF)
# The programs and shared libraries that are installed link this target.
add_library(caisson_runtime INTERFACE)
if(NOT CAISSON_OWN_RUNTIME)
  return()
endif()

# This is -static-libstdc++, but for operator new and delete. A program may replace these, and protobuf frees what caisson
# has allocated. So they have to stay those of the process.
block()
  set(places PATHS ${CMAKE_CXX_IMPLICIT_LINK_DIRECTORIES} NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH NO_CACHE REQUIRED)
  find_file(static_runtime libstdc++.a ${places})
  find_file(shared_runtime libstdc++.so ${places})
  set(directory ${PROJECT_BINARY_DIR}/runtime)
  file(MAKE_DIRECTORY ${directory})
  file(COPY_FILE ${static_runtime} ${directory}/libruntime.a)
  execute_process(COMMAND ${CMAKE_AR} t ${static_runtime} OUTPUT_VARIABLE members COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX MATCHALL "(new|del)_op[a-z]*\\.o" operators "${members}")
  execute_process(COMMAND ${CMAKE_AR} ds ${directory}/libruntime.a ${operators} COMMAND_ERROR_IS_FATAL ANY)
  # The compiler ends each link with -lstdc++, which finds this script for the linker.
  file(WRITE ${directory}/libstdc++.so "INPUT(-lruntime \"${shared_runtime}\")\n")
  target_link_options(caisson_runtime INTERFACE -L${directory} LINKER:--exclude-libs,libruntime.a)
endblock()
