// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/pages.hpp"

#include "core/links/links.hpp"
#include "core/log/view_entry.hpp"

namespace caisson::server {

namespace {

// Room in a reply for everything beside its entries.
constexpr size_t kEnvelopeBytes = 1024;

size_t encoded_bytes(size_t payload_bytes, size_t entries) {
  return payload_bytes + entries * protocol::kEntryOverheadBytes + kEnvelopeBytes;
}

bool wanted(const protocol::Read& asked, const log::EntryView& entry) {
  const auto kind = static_cast<log::Kind>(entry.header.kind);
  if (kind != log::Kind::view || !asked.views) return kind == log::Kind::data;
  const auto view = log::decode_view(entry.payload);
  return view && !log::names_regions(entry.header, *view);
}

}  // namespace

Code fill_page(engine::EntrySource& source, const protocol::Read& asked,
               protocol::Entries& entries) {
  size_t payload_bytes = 0;
  while (entries.entries.size() < asked.entries_max) {
    if (asked.to.value != 0 && source.passed() + 1 > asked.to) return Code::ok;
    log::EntryView view;
    if (const Code code = source.peek(view); code != Code::ok) return code;
    if (wanted(asked, view)) {
      const size_t with_it = payload_bytes + view.payload.size();
      const size_t count = entries.entries.size() + 1;
      if (count > 1 &&
          (with_it > asked.bytes_max || encoded_bytes(with_it, count) > links::kFrameBytesMax)) {
        return Code::ok;
      }
      protocol::ReadEntry entry;
      entry.position = view.cursor.position;
      entry.term = Term{view.header.term};
      entry.kind = static_cast<log::Kind>(view.header.kind);
      entry.identity = {view.header.client, view.header.incarnation, view.header.sequence};
      entry.payload.assign(reinterpret_cast<const char*>(view.payload.data()), view.payload.size());
      if (const Code code = source.confirm_copy(view); code != Code::ok) return code;
      payload_bytes = with_it;
      entries.entries.push_back(std::move(entry));
    }
    source.pass(view);
  }
  return Code::ok;
}

bool is_last_page(const protocol::Read& asked, const protocol::Entries& entries, Code code,
                  bool sent, bool late) {
  const bool open_ended = asked.to.value == 0;
  if (!open_ended && entries.next > asked.to) return true;
  return code == Code::not_yet && !asked.follow &&
         ((open_ended && (sent || !entries.entries.empty())) || late);
}

}  // namespace caisson::server
