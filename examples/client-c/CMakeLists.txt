# SPDX-License-Identifier: BSD-3-Clause
# A C program outside of caisson's tree that needs only the light client:
#   cmake -B build -DCMAKE_PREFIX_PATH=<where caisson is installed> && cmake --build build
cmake_minimum_required(VERSION 3.25)
project(caisson_client_example LANGUAGES C)
find_package(Caisson 0.1.2 REQUIRED COMPONENTS client_c)
add_executable(client main.c)
target_link_libraries(client PRIVATE caisson::client_c)
