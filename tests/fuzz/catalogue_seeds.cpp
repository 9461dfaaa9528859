// SPDX-License-Identifier: BSD-3-Clause
#include "core/catalogue/catalogue_format.hpp"
#include "tests/fuzz/seeds.hpp"

namespace caisson::fuzz {

void catalogue_seeds(const AddSeed& add) {
  using namespace catalogue;
  const Node node{ReplicaId{2}, "host", 7711, "far", 1000, Part::voter, 5, "key", {"old:1"}};
  for (uint8_t kind = 0; kind <= static_cast<uint8_t>(Request::Kind::accept); ++kind) {
    add(encode(Request{Request::Kind{kind},
                       1,
                       "b",
                       {.ring_bytes = 1 << 30, .nodes = {2}},
                       {1, 2, true},
                       node,
                       "client:c",
                       Request::Right::read,
                       true}));
  }
  const Catalogue known{"ca",
                        3,
                        4,
                        known_formats(),
                        {node},
                        {{1, "a"}, {5, "b", LogPhase::creating}},
                        6,
                        {{2, 4}},
                        {"cli"},
                        {"key:0"},
                        {{7, 3, 5, true}}};
  add(encode(Message{.value = known, .progress = {3, 1, {{5, true, {4}, {Code::io, "why"}}}}}));
  add(encode(Answer{.catalogue = known}));
  add(encode(Record{.catalogue = known}));
}

}  // namespace caisson::fuzz
