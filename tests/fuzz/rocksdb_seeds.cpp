// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rocksdb/rocksdb_format.hpp"
#include "tests/fuzz/seeds.hpp"

namespace caisson::fuzz {

void rocksdb_seeds(const AddSeed& add) {
  namespace rocks = recipes::rocks;
  const Term term{1};
  const rocks::Record records[] = {{rocks::Kind::create, term, {}, 0, "CURRENT", {}},
                                   {rocks::Kind::create, term, {}, 0, "1.dbtmp", {}},
                                   {rocks::Kind::append, term, Position{2}, 0, {}, "MANIFEST"},
                                   {rocks::Kind::append, term, Position{2}, 8, {}, "-1\n"},
                                   {rocks::Kind::rename, term, {}, 0, "1.dbtmp", "CURRENT"},
                                   {rocks::Kind::open, term, {}, 0, {}, {}},
                                   {rocks::Kind::remove, term, {}, 0, "CURRENT", {}}};
  std::string all;
  for (const rocks::Record& record : records) {
    std::string one;
    rocks::encode(record, one);
    all.append(1, static_cast<char>(one.size())).append(one);
    add(all);
  }
  const recipes::Listing listing{
      {{}, 1},
      Position{9},
      {{Position{2}, {"CURRENT", 16, 77}}, {Position{7}, {"000004.log", 0}}},
      term};
  add(encode_listing(listing));
  add(recipes::encode_listing(
      {listing.log, listing.position, {{Position{2}, {"CURRENT", 16}}}, {}, false}));
  recipes::Listing snapshot = listing;
  snapshot.kind = recipes::CheckpointKind::snapshot;
  snapshot.files[Position{UINT64_MAX}] = {"folder/file", 3, 7};
  add(encode_listing(snapshot));
}

}  // namespace caisson::fuzz
