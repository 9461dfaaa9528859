# SPDX-License-Identifier: BSD-3-Clause
# A program outside of caisson's tree:
#   cmake -B build -DCMAKE_PREFIX_PATH=<where caisson is installed> && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(caisson_rocksdb_counter LANGUAGES CXX)
if(PROJECT_IS_TOP_LEVEL)
  find_package(Caisson 0.1 REQUIRED COMPONENTS rocksdb)
endif()
add_executable(counter counter.cpp)
target_link_libraries(counter PRIVATE caisson::rocksdb)
