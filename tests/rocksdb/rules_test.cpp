// SPDX-License-Identifier: BSD-3-Clause
#include "tests/rocksdb/support.hpp"

namespace caisson::rocks_test {
namespace {

using namespace recipes::rocks;
using recipes::decode_listing;
using recipes::Listing;

// "id:name:bytes " for each file.
std::string files_of(const FileCatalog& catalog) {
  std::string text;
  for (const auto& [id, file] : catalog.listing().files) {
    text += std::to_string(id.value) + ":" + file.name + ":" + std::to_string(file.bytes) + " ";
  }
  return text;
}

TEST(RocksRules, RenameAndCreateReplaceTheFileOfThatName) {
  Entries log;
  FileCatalog catalog;
  ASSERT_OK(catalog.apply(log.create("CURRENT")));
  ASSERT_OK(catalog.apply(log.create("tmp")));
  ASSERT_OK(catalog.apply(log.append(2, 0, "abc")));
  ASSERT_OK(catalog.apply(log.rename("tmp", "CURRENT")));
  ASSERT_OK(catalog.apply(log.rename("CURRENT", "CURRENT")));
  EXPECT_EQ(files_of(catalog), "2:CURRENT:3 ");
  ASSERT_OK(catalog.apply(log.create("CURRENT")));
  EXPECT_EQ(files_of(catalog), "6:CURRENT:0 ");
}

TEST(RocksRules, AppendToADeletedFileStoresNothing) {
  Entries log;
  FileCatalog catalog;
  ASSERT_OK(catalog.apply(log.create("a")));
  ASSERT_OK(catalog.apply(log.remove("a")));
  EXPECT_EQ(catalog.apply(log.append(1, 0, "abc")).value().file.value, 0U);
  EXPECT_EQ(files_of(catalog), "");
}

TEST(RocksRules, RecordThatLandsInALaterTermChangesNothing) {
  Entries log;
  FileCatalog catalog;
  ASSERT_OK(catalog.apply(log.create("a")));
  const Term opened = std::exchange(log.term, Term{769});
  ASSERT_OK(catalog.apply(log.next({.kind = Kind::remove, .term = opened, .name = "a"})));
  EXPECT_EQ(files_of(catalog), "1:a:0 ");
  EXPECT_EQ(catalog.listing().position.value, 2U);
}

TEST(RocksRules, RepeatedEntriesAndThoseOfOtherClientsChangeNothing) {
  Entries log;
  FileCatalog catalog;
  ASSERT_OK(catalog.apply(log.create("a")));
  const Entry append = log.append(1, 0, "abc");
  ASSERT_OK(catalog.apply(append));
  ASSERT_OK(catalog.apply(append));
  Entry foreign = log.remove("a");
  foreign.identity.client = 7;
  ASSERT_OK(catalog.apply(foreign));
  EXPECT_EQ(files_of(catalog), "1:a:3 ");
}

TEST(RocksRules, BadRecordIsRefusedAndChangesNothing) {
  Entries log;
  FileCatalog catalog;
  ASSERT_OK(catalog.apply(log.create("a")));
  EXPECT_TRUE(is(error_of(catalog.apply(log.append(1, 5, "x"))), Code::damaged,
                 "entry 2 continues a at byte 5"));
  for (const char* const name : {"../a", "..", ""}) {
    EXPECT_TRUE(is(error_of(catalog.apply(log.create(name))), Code::damaged, "malformed")) << name;
  }
  const Entry newer = log.create("b");
  log.payload[offsetof(RecordHeader, version)] = 2;
  EXPECT_TRUE(is(error_of(catalog.apply(newer)), Code::wrong_version, "Use a newer caisson"));
  EXPECT_EQ(files_of(catalog), "1:a:0 ");
  EXPECT_EQ(catalog.listing().position.value, 1U);
}

TEST(RocksFormat, ListingWithAnyFlippedBitOrMissingEndIsRefused) {
  const Listing listing{{{1}, 2}, Position{9}, {{Position{3}, {"a", 4}}, {Position{5}, {"b", 0}}}};
  const std::string bytes = encode_listing(listing);
  EXPECT_TRUE(decode_listing(bytes).value() == listing);
  for (size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    std::string flipped = bytes;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    EXPECT_FALSE(decode_listing(flipped).has_value()) << bit;
    EXPECT_FALSE(decode_listing(bytes.substr(0, bit / 8)).has_value()) << bit;
  }
}

}  // namespace
}  // namespace caisson::rocks_test
