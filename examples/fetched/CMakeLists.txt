# SPDX-License-Identifier: BSD-3-Clause
# The program of ../consumer in a project that builds caisson's library itself:
#   cmake -B build -DCAISSON_URL=<the git URL of caisson> -DCAISSON_TAG=<a commit> && cmake --build build
# If SQLite is installed, it builds the store of ../sqlite, too.
# With -DCAISSON_CLIENT_ONLY=ON it builds only the light client, and the program of ../client.
cmake_minimum_required(VERSION 4.4)
project(caisson_consumer LANGUAGES CXX)
include(FetchContent)
FetchContent_Declare(caisson GIT_REPOSITORY ${CAISSON_URL} GIT_TAG ${CAISSON_TAG})
FetchContent_MakeAvailable(caisson)
if(CAISSON_CLIENT_ONLY)
  add_executable(client ../client/main.cpp)
  target_link_libraries(client PRIVATE caisson::client)
else()
  add_executable(consumer ../consumer/main.cpp)
  target_link_libraries(consumer PRIVATE caisson::caisson)
  find_package(SQLite3)
  if(SQLite3_FOUND)
    add_subdirectory(../sqlite sqlite)
  endif()
endif()
