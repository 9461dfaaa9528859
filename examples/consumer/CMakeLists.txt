# SPDX-License-Identifier: BSD-3-Clause
# A program outside of caisson's tree:
#   cmake -B build -DCMAKE_PREFIX_PATH=<where caisson is installed> && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(caisson_consumer LANGUAGES CXX)
find_package(Caisson 0.1 REQUIRED)
add_executable(consumer main.cpp)
target_link_libraries(consumer PRIVATE caisson::caisson)
