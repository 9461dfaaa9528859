# SPDX-License-Identifier: BSD-3-Clause
# Clients decode views, too, and link nothing else of the log.
caisson_add_library(caisson_views SOURCES log/view_format.cpp PUBLIC caisson_base)

# tests/lint/includes_test.sh says which folder may include which.
file(GLOB engine_messages CONFIGURE_DEPENDS client/*.proto health/*.proto links/*.proto)
caisson_add_messages(caisson_engine_messages ${engine_messages})

# All that a program needs which runs no replica. It links no library for RDMA, persistent memory or hwloc.
file(GLOB client_sources CONFIGURE_DEPENDS api/*.cpp catalogue/*.cpp client/*.cpp config/*.cpp links/*.cpp threads/*.cpp)
set(of_the_engine api/engine_api.cpp api/mirror_api.cpp threads/placement.cpp)
list(FILTER client_sources EXCLUDE REGEX "/(engine_api|mirror_api|placement)\\.cpp$")
list(FILTER client_sources EXCLUDE REGEX "/static_objects\\.cpp$")  # only the installed archives have it
caisson_add_library(caisson_connecting SOURCES ${client_sources}
  HOT client/leader_link* client/readiness links/client_session links/frame_* links/tls_session api/log_api
      api/named_requests api/stream_api client/append_window client/pending_appends client/remote_appender
      client/remote_streams client/resubmission client/client_protocol_appends client/client_protocol_reply threads/clock
      threads/idle_policy threads/waiting
  PUBLIC caisson_views caisson_sockets caisson_asio OpenSSL::SSL OpenSSL::Crypto
  PRIVATE caisson_engine_messages nlohmann_json::nlohmann_json)
target_include_directories(caisson_connecting SYSTEM PUBLIC ${CAISSON_TOML_INCLUDE_DIR})
if(CAISSON_CLIENT_ONLY)
  return()
endif()

file(GLOB log_sources CONFIGURE_DEPENDS log/*.cpp)
list(FILTER log_sources EXCLUDE REGEX "/view_format\\.cpp$")
caisson_add_library(caisson_log SOURCES ${log_sources}
  PUBLIC caisson_views caisson_pmem PkgConfig::libisal)

# The core of the engine. Nodes and the simulator link this same archive.
file(GLOB core_messages CONFIGURE_DEPENDS log/*.proto replication/*.proto control/*.proto feed/*.proto)
caisson_add_messages(caisson_messages ${core_messages})
caisson_cold(caisson_messages)
file(GLOB core_sources CONFIGURE_DEPENDS replication/*.cpp replication/leader/*.cpp control/*.cpp)
caisson_objects(log_objects caisson_log)
caisson_add_library(caisson_core SOURCES ${core_sources} ${log_objects}
  PUBLIC caisson_views caisson_transport PkgConfig::libisal PRIVATE caisson_messages)

# The past of a log in files, and its copies at mirrors. The simulators link it, too.
file(GLOB archive_sources CONFIGURE_DEPENDS archive/*.cpp feed/*.cpp)
caisson_add_library(caisson_archive SOURCES ${archive_sources}
  HOT archive/keeper archive/reader archive/segment_* archive/shelf feed/feed feed/upstream
  PUBLIC caisson_core PRIVATE caisson_messages)

# Everything else around the core.
file(GLOB engine_sources CONFIGURE_DEPENDS engine/*.cpp engine/*/*.cpp health/*.cpp metrics/*.cpp server/*.cpp
  mirror/*.cpp)
if(CAISSON_WITH_RDMA)
  list(FILTER engine_sources EXCLUDE REGEX "/without_rdma\\.cpp$")
else()
  list(FILTER engine_sources EXCLUDE REGEX "/(verbs_fabric|one_sided_feed)\\.cpp$")
endif()
caisson_add_library(caisson_engine SOURCES ${engine_sources} ${of_the_engine}
  HOT engine/appends/* engine/logs/log_impl* engine/poller/* engine/archive/archivist engine/messages/message_batcher
      engine/reports/reporter engine/reports/*_watch engine/readers/* engine/feeds/feeder server/append_service
      server/node_server_session server/server server/session* mirror/memory_ring mirror/mirror_subscription
      mirror/mirrored_log
  PUBLIC caisson_connecting caisson_core caisson_archive caisson_verbs caisson_message_fabric PkgConfig::hwloc
  PRIVATE caisson_engine_messages caisson_spdlog nlohmann_json::nlohmann_json)
