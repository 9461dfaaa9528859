# SPDX-License-Identifier: BSD-3-Clause
# A program outside of caisson's tree. It needs libsqlite3-dev.
#   cmake -B build -DCMAKE_PREFIX_PATH=<where caisson is installed> && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(caisson_sqlite_store LANGUAGES CXX)
if(PROJECT_IS_TOP_LEVEL)
  find_package(Caisson 0.1 REQUIRED)
endif()
find_package(SQLite3 REQUIRED)
add_executable(sqlite-store store.cpp)
target_link_libraries(sqlite-store PRIVATE caisson::caisson SQLite3::SQLite3)
