// SPDX-License-Identifier: BSD-3-Clause
// The part of the table in status_fields.hpp that describes a mirror.
#pragma once

#include "caisson/mirror_status.hpp"
#include "core/client/status_fields.hpp"

namespace caisson::client::status_table {

template <class Visit>
void fields(Of<SourceStatus> /*type*/, Visit&& field) {
  using S = SourceStatus;
  field("address", &S::address, kAlways, "as configured");
  field("followed", &S::followed, kAlways, "true: the mirror copies from it");
  field("problem", &S::problem, kIfSet, "why the mirror has left it, or passed it over");
}

template <class Visit>
void fields(Of<MirroredLogStatus> /*type*/, Visit&& field) {
  using S = MirroredLogStatus;
  field("name", &S::name, kAlways, "of the log");
  field("id", &S::id, kAlways, "of the log");
  field("state", &S::state, kAlways,
        "`following`, `cut_off`, `searching`, `held` or `stopped` "
        "([states](../operate/mirrors.md#watch-them))");
  field("fault", &S::fault, kIfSet, "why it cannot go on until an operator acts, and the fix");
  field("trimmed", &S::trimmed, kAlways, "it holds no entry through this one");
  field("through", &S::through, kAlways, "its last entry");
  field("behind_entries", &S::behind_entries, kAlways,
        "the committed entries that it lacks; null unless it is `following`");
  field("behind_bytes", &S::behind_bytes, kAlways, "their bytes");
  field("depth", &S::depth, kAlways, "1: it copies from a member; each mirror in between adds 1");
  field("copies_by", &S::copies_by, kAlways, "`tcp` or `verbs`");
  field("verbs_problem", &S::verbs_problem, kIfSet, "why it does not use its adapter");
  field("ring_bytes", &S::ring_bytes, kAlways, "the size of its ring");
  field("copied_bytes", &S::copied_bytes, kAlways, "since its start");
  field("source_changes", &S::source_changes, kAlways, "since its start");
  field("skipped_entries", &S::skipped_entries, kAlways,
        "entries that it has left out since its start, because no source had them any more");
  field("sources", &S::sources, kAlways, "in the order of its file");
  field("readers", &S::readers, kAlways, "the subscriptions in its own process that hold entries");
  field("mirrors", &S::mirrors, kIfSet, "the mirrors that copy from it, directly or not");
  field("archive", &S::archive, kIfSet, "its archive");
  field("retention", &S::retention, kIfSet, "the limits of that archive");
}

template <class Visit>
void fields(Of<MirrorStatus> /*type*/, Visit&& field) {
  using S = MirrorStatus;
  field("version", &S::version, kAlways, "its release");
  field("cluster", &S::cluster, kAlways, "the id of its cluster");
  field("mirror", &S::mirror, kAlways, "its name");
  field("port", &S::port, kAlways, "on which it listens; 0: none");
  field("certificates", &S::certificates, kAlways, "null without TLS");
  field("logs", &S::logs, kAlways, "the logs that it copies");
}

}  // namespace caisson::client::status_table
