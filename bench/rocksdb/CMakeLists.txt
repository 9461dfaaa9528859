# SPDX-License-Identifier: BSD-3-Clause
# A program of its own, because the program caisson must run without RocksDB. The time of a put is spent in the
# libraries, so -O1 is enough here.
add_executable(caisson-rocksdb-bench main.cpp)
target_link_libraries(caisson-rocksdb-bench PRIVATE caisson_rocksdb caisson_flags)
target_compile_options(caisson-rocksdb-bench PRIVATE $<$<CONFIG:Release>:-O1>)
set_target_properties(caisson-rocksdb-bench PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
