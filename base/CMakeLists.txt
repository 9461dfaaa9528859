# SPDX-License-Identifier: BSD-3-Clause
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
caisson_add_library(caisson_base SOURCES ${sources} PUBLIC tl::expected Threads::Threads)
target_include_directories(caisson_base SYSTEM PUBLIC ${CAISSON_FMT_INCLUDE_DIR})
# It includes fmt with another definition than its neighbours.
set_source_files_properties(text.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
