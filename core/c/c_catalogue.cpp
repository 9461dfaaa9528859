// SPDX-License-Identifier: BSD-3-Clause
// The C interface: changes of the cluster.
#include "caisson/catalogue.h"
#include "core/c/c_calls.hpp"
#include "core/client/remote_log.hpp"

using namespace caisson;
using namespace caisson::c;

namespace {

Result<void> hand_out_changed(const Result<Changed>& changed, caisson_changed* out) {
  if (!changed) return tl::unexpected(changed.error());
  if (out != nullptr)
    *out = {changed->version, changed->adopted ? 1U : 0U, changed->unconfirmed.bits};
  return {};
}

Result<LogSettings> log_settings_of(const caisson_log_settings& in) {
  if (in.archive > CAISSON_WITHOUT_ARCHIVE)
    return fail(Code::invalid, "`archive` has no such value; see catalogue.h");
  LogSettings settings{.retention_bytes = in.retention_bytes,
                       .retention_age_ms = in.retention_age_ms,
                       .nodes = {in.nodes}};
  if (in.ring_bytes != 0) settings.ring_bytes = in.ring_bytes;
  if (in.archive != 0) settings.archive = in.archive == CAISSON_WITH_ARCHIVE;
  if (in.quorum == CAISSON_QUORUM_ALL) {
    settings.quorum = Quorums::all;
  } else if (in.quorum != 0) {
    settings.quorum = Quorums::flexible;
    settings.commit_quorum = static_cast<uint32_t>(std::min<uint64_t>(in.quorum, UINT32_MAX));
  }
  return settings;
}

caisson_log_listing listing_of(const LogListing& log) {
  const LogSettings& its = log.settings;
  return {log.name.c_str(),
          log.id,
          static_cast<uint64_t>(log.phase),
          its.ring_bytes,
          its.quorum == Quorums::all ? CAISSON_QUORUM_ALL : its.commit_quorum,
          its.retention_bytes,
          its.retention_age_ms,
          static_cast<uint64_t>(its.archive.value_or(false) ? CAISSON_WITH_ARCHIVE
                                                            : CAISSON_WITHOUT_ARCHIVE),
          its.nodes.bits};
}

}  // namespace

caisson_code caisson_client_list_logs(caisson_client* client, const caisson_log_listing** out,
                                      size_t* count) {
  return call({client, out, count}, [&] {
    return of(client)->list_logs().map([&](const std::vector<LogListing>& logs) {
      std::vector<caisson_log_listing>& all = buffers().listings;
      all.clear();
      std::ranges::transform(buffers().logs = logs, std::back_inserter(all), listing_of);
      *out = all.data();
      *count = all.size();
    });
  });
}
caisson_code caisson_client_create_log(caisson_client* client, const char* name,
                                       const caisson_log_settings* settings,
                                       caisson_changed* changed) {
  return call({client, name}, [&] {
    return read_options(settings).and_then(log_settings_of).and_then([&](const LogSettings& in) {
      return hand_out_changed(of(client)->create_log(name, in), changed);
    });
  });
}
caisson_code caisson_client_set_retention(caisson_client* client, const char* name, uint64_t bytes,
                                          uint64_t age_ms, uint64_t consent,
                                          caisson_changed* changed) {
  RetentionChange change{.accept_loss = (consent & CAISSON_ACCEPT_LOSS) != 0,
                         .reopen = (consent & CAISSON_REOPEN) != 0};
  if (bytes != CAISSON_UNCHANGED) change.bytes = bytes;
  if (age_ms != CAISSON_UNCHANGED) change.age_ms = age_ms;
  return call({client, name},
              [&] { return hand_out_changed(of(client)->set_retention(name, change), changed); });
}
caisson_code caisson_client_resize_log(caisson_client* client, const char* name,
                                       uint64_t ring_bytes, uint64_t consent,
                                       caisson_changed* changed) {
  const bool reopen = (consent & CAISSON_REOPEN) != 0;
  return call({client, name}, [&] {
    return hand_out_changed(of(client)->resize_log(name, ring_bytes, reopen), changed);
  });
}
caisson_code caisson_client_remove_log(caisson_client* client, const char* name, uint64_t consent,
                                       caisson_changed* changed) {
  const bool for_good = (consent & CAISSON_ACCEPT_LOSS) != 0;
  return call({client, name},
              [&] { return hand_out_changed(of(client)->remove_log(name, for_good), changed); });
}
caisson_code caisson_client_restore_log(caisson_client* client, const char* name,
                                        caisson_changed* changed) {
  return call({client, name},
              [&] { return hand_out_changed(of(client)->restore_log(name), changed); });
}
caisson_code caisson_log_replaced(caisson_log* log, int* replaced) {
  return call({log, replaced}, [&] {
    *replaced = engine::HandleAccess::remote(*of(log)).known_leader().replaced() ? 1 : 0;
  });
}
