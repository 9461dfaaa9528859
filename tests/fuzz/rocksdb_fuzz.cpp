// SPDX-License-Identifier: BSD-3-Clause
// The records and the listing of the RocksDB recipe. An input is a listing, or a sequence of
// records that each follow a byte with their length.
#include "recipes/rocksdb/catalog.hpp"
#include "tests/fuzz/fuzz.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace caisson;
  using namespace caisson::recipes;
  using namespace caisson::recipes::rocks;
  using fuzz::require;
  std::string_view input = as_text(fuzz::as_bytes(data, size));
  if (const auto listing = decode_listing(input)) {
    require(encode_listing(*listing) == input, "a listing has one encoding");
  }

  FileCatalog catalog;
  for (Entry entry{{}, Term{1}, {kWalClient, 1, 1}, {}}; !input.empty();) {
    const std::string_view bytes = input.substr(1, static_cast<uint8_t>(input[0]));
    input.remove_prefix(1 + bytes.size());
    if (const auto record = decode_record(bytes)) {
      std::string again;
      encode(*record, again);
      require(again == bytes, "a record has one encoding");
    }
    entry.position = entry.position + 1;
    entry.payload = std::as_bytes(std::span(bytes));
    const Listing before = catalog.listing();
    const auto effect = catalog.apply(entry);
    require(effect || catalog.listing() == before, "a refused entry changes nothing");
    if (effect && effect->file != Position{}) {
      require(catalog.listing().files.at(effect->file).bytes ==
                  effect->offset_bytes + effect->data.size(),
              "bytes go only to the end of a file");
    }
  }
  const auto saved = decode_listing(encode_listing(catalog.listing()));
  require(saved && *saved == catalog.listing(), "every catalog can be saved and read again");
  return 0;
}
