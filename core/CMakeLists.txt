# SPDX-License-Identifier: BSD-3-Clause
file(GLOB log_sources CONFIGURE_DEPENDS log/*.cpp)
caisson_add_library(caisson_log SOURCES ${log_sources}
  PUBLIC caisson_pmem PkgConfig::libisal)

# The core of the engine. Nodes and the simulator link this same archive.
file(GLOB core_messages CONFIGURE_DEPENDS log/*.proto replication/*.proto control/*.proto)
caisson_add_messages(caisson_messages ${core_messages})
file(GLOB core_sources CONFIGURE_DEPENDS replication/*.cpp replication/leader/*.cpp control/*.cpp)
caisson_objects(log_objects caisson_log)
caisson_add_library(caisson_core SOURCES ${core_sources} ${log_objects}
  PUBLIC caisson_transport PkgConfig::libisal PRIVATE caisson_messages)

# The past of a log in files. The simulator links it, too.
file(GLOB archive_sources CONFIGURE_DEPENDS archive/*.cpp)
caisson_add_library(caisson_archive SOURCES ${archive_sources} PUBLIC caisson_core)

# Everything around the core, in one library. tests/lint/includes_test.sh says which folder may include which.
set(engine_folders config threads health links client engine engine/fabrics metrics server api)
list(TRANSFORM engine_folders APPEND /*.proto OUTPUT_VARIABLE engine_messages)
file(GLOB engine_messages CONFIGURE_DEPENDS ${engine_messages})
caisson_add_messages(caisson_engine_messages ${engine_messages})
list(TRANSFORM engine_folders APPEND /*.cpp OUTPUT_VARIABLE engine_sources)
file(GLOB engine_sources CONFIGURE_DEPENDS ${engine_sources})
list(FILTER engine_sources EXCLUDE REGEX "/static_objects\\.cpp$")  # only the installed archive has it
caisson_add_library(caisson_engine SOURCES ${engine_sources}
  PUBLIC caisson_core caisson_archive caisson_verbs caisson_message_fabric caisson_asio OpenSSL::SSL OpenSSL::Crypto caisson_spdlog
         PkgConfig::hwloc
  PRIVATE caisson_engine_messages nlohmann_json::nlohmann_json)
