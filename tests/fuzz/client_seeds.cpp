// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/client_protocol.hpp"
#include "tests/fuzz/seeds.hpp"

namespace caisson::fuzz {

void client_seeds(const AddSeed& add) {
  namespace protocol = client::protocol;
  protocol::Append append;
  append.log = 1;
  append.client = 42;
  append.incarnation = 1;
  append.first_sequence = 7;
  append.lengths = {3, 0, 5};
  append.packed = "onethree";
  protocol::Append named = append;
  named.lengths = {3};
  named.packed = "one";
  named.name = "order";
  protocol::Read read;
  read.log = 1;
  read.from = Position{1};
  const protocol::RequestBody requests[] = {
      protocol::OpenLog{"main"},
      protocol::OpenStream{1, 42, true, 2, 90},
      protocol::TakeApologies{1, 42, Position{8}},
      append,
      named,
      read,
      protocol::Trim{1, Position{5}},
      protocol::ChangeMembers{1, {0b10000}, {}, {0b10}, View{2}, {}},
      protocol::ChangeMembers{1, {}, {0b10000}, {}, View{}, {0b10000}},
      protocol::HandOver{1, ReplicaId{2}},
      protocol::OrphansOf{1, 2, {Position{3}, Offset{640}, Term{257}, 99}, true},
      protocol::DiscardOrphans{1, 2},
      protocol::WaitFor{1, Position{9}, 1000},
      protocol::Tail{1, 2, 1000000},
      protocol::Status{},
      protocol::Cancel{},
  };
  uint64_t id = 0;
  for (const protocol::RequestBody& body : requests)
    add(protocol::encode(protocol::Request{++id, body}));

  const protocol::LeaderHint hint{ReplicaId{2}, Term{258}, "127.0.0.1", 7002};
  const protocol::ReadEntry entry{Position{4}, Term{257}, log::Kind::data, {42, 1, 1}, "payload"};
  const OrphanRecord record{2, Position{3}, Term{514}, 192, false, {}};
  const OrphanEntry orphan{Position{4}, Term{257},          true, true, {42, 1, 1},
                           2,           OrphanFate::absent, {},   {}};
  const protocol::ReplyBody replies[] = {
      protocol::OrphanRecords{1, {{record}, 1 << 20, 1 << 19, false}},
      protocol::OrphanEntries{
          1, 2, {orphan}, {Position{4}, Offset{768}, Term{257}, 98}, true, false},
      protocol::LogOpened{1, 1 << 20, 1024, ReplicaId{1}, Term{257}, Position{9}, Position{2}},
      protocol::LogOpened{
          1, 9, 1024, ReplicaId{1}, Term{257}, {}, {}, {9, {}, {}, {StandbyLag{}}, {hint}, {}}},
      protocol::StreamOpened{1, 42, 3, 99, {{2, 80, 90, Position{8}}}},
      protocol::AppendResult{1, 42, 3, {{7, Code::ok, Position{10}, Term{257}}}, hint},
      protocol::AppendResult{1, 42, 3, {{7, Code::ok, Position{10}, Term{257}}}, {}},
      protocol::Entries{1, {entry}, Position{5}, Position{9}, true},
      protocol::Trimmed{1, Code::held, ReplicaId{3}, Position{2}},
      protocol::Done{1, Code::again},
      protocol::Waited{1, Code::timed_out, Position{9}},
      protocol::TailIs{1, Position{9}, Term{257}, false},
      protocol::StatusIs{"{}"},
      protocol::Failed{Code::not_leader, "replica 2 leads", hint},
  };
  for (const protocol::ReplyBody& body : replies)
    add(protocol::encode(protocol::Reply{++id, body}));
}

}  // namespace caisson::fuzz
