// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/rocksdb_format.hpp"

#include "recipes/checkpoint/fixed_fields.hpp"

namespace caisson::recipes::rocks {

namespace {

bool fits_its_kind(const Record& record) {
  if (record.kind == Kind::append) return record.name.empty() && record.file != Position{};
  if (record.file != Position{} || record.offset_bytes != 0) return false;
  switch (record.kind) {
    case Kind::open: return record.name.empty() && record.data.empty();
    case Kind::create:
    case Kind::remove: return is_file_name(record.name) && record.data.empty();
    case Kind::rename: return is_file_name(record.name) && is_file_name(record.data);
    default: return false;
  }
}

}  // namespace

void encode(const Record& record, std::string& out) {
  out.clear();
  put_field(RecordHeader{.kind = static_cast<uint8_t>(record.kind),
                         .name_bytes = static_cast<uint8_t>(record.name.size()),
                         .term = record.term.value,
                         .file = record.file.value,
                         .offset_bytes = record.offset_bytes},
            out);
  out.append(record.name).append(record.data);
}

Result<Record> decode_record(std::string_view bytes) {
  RecordHeader header;
  if (!take_field(bytes, header) || header.magic != kRecordMagic) {
    return fail(Code::damaged, "is no record of a RocksDB");
  }
  if (header.version != kFormatVersion) return other_version(header.version, kFormatVersion);
  if (header.name_bytes > bytes.size()) return fail(Code::damaged, "ends inside of a name");
  const Record record{Kind{header.kind},
                      Term{header.term},
                      Position{header.file},
                      header.offset_bytes,
                      bytes.substr(0, header.name_bytes),
                      bytes.substr(header.name_bytes)};
  if (header.reserved != 0 || !fits_its_kind(record)) return fail(Code::damaged, "is malformed");
  return record;
}

}  // namespace caisson::recipes::rocks
