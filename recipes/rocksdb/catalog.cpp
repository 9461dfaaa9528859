// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/catalog.hpp"

#include "base/text.hpp"

namespace caisson::recipes::rocks {

Result<Effect> FileCatalog::apply(const Entry& entry) {
  if (entry.position <= listing_.position) return Effect{};
  Result<Effect> effect = Effect{};
  if (entry.identity.client == kWalClient || entry.identity.client == kFilesClient) {
    effect = decode_record(as_text(entry.payload)).and_then([&](const Record& record) {
      // A stream outlives a term if its replica leads again. Another leader may have changed the
      // files in between, so a record counts only in the term in which its database was opened.
      if (record.term != entry.term) return Result<Effect>{};
      return perform(record, entry.position);
    });
  }
  if (!effect) {
    const Error& why = effect.error();
    return fail(why.code, formatted("entry {} {}{}", entry.position, why.message,
                                    why.code == Code::wrong_version
                                        ? ". Use a newer caisson"
                                        : ". The files cannot be brought beyond it. Check that the "
                                          "directory was made from this log"));
  }
  pass(entry.token());
  return effect;
}

void FileCatalog::pass(Token entry) {
  if (entry.position < listing_.position) return;
  listing_.position = entry.position;
  listing_.term = entry.term;
}

Result<Effect> FileCatalog::perform(const Record& record, Position position) {
  auto& files = listing_.files;
  switch (record.kind) {
    case Kind::open: break;
    case Kind::create:
      files.erase(find(record.name));
      files[position] = {std::string(record.name), 0};
      return Effect{.file = position};
    case Kind::append: {
      const auto file = files.find(record.file);
      if (file == files.end()) break;  // as in POSIX, a deleted file may still be written
      if (record.offset_bytes != file->second.bytes) {
        return fail(Code::damaged,
                    formatted("continues {} at byte {}, but that file has {}", file->second.name,
                              record.offset_bytes, file->second.bytes));
      }
      file->second.bytes += record.data.size();
      file->second.checksum = extend_checksum(file->second.checksum, record.data);
      return Effect{record.file, record.offset_bytes, record.data};
    }
    case Kind::rename:
      if (const Position id = find(record.name); id != Position{} && record.name != record.data) {
        files.erase(find(record.data));
        files[id].name = record.data;
      }
      break;
    case Kind::remove: files.erase(find(record.name)); break;
  }
  return Effect{};
}

Position FileCatalog::find(std::string_view name) const {
  for (const auto& [id, file] : listing_.files) {
    if (file.name == name) return id;
  }
  return Position{};
}

}  // namespace caisson::recipes::rocks
