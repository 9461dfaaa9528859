# SPDX-License-Identifier: BSD-3-Clause
# A program outside of caisson's tree that needs only the light client:
#   cmake -B build -DCMAKE_PREFIX_PATH=<where caisson is installed> && cmake --build build
cmake_minimum_required(VERSION 4.4)
project(caisson_client_example LANGUAGES CXX)
find_package(Caisson 0.1.2 REQUIRED COMPONENTS client)
add_executable(client main.cpp)
target_link_libraries(client PRIVATE caisson::client)
