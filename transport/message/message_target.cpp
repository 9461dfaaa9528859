// SPDX-License-Identifier: BSD-3-Clause
// As target: grants and revokes, stores and persists writes, and answers questions.
#include <string>

#include "base/invariant.hpp"
#include "base/text.hpp"
#include "transport/message/message_endpoint.hpp"

namespace caisson::transport::message {

namespace {

// Before a flush, a target waits for the rest of a batch, but within these limits.
constexpr uint64_t kRestWaitNs = 1'000'000;
constexpr uint64_t kGatheredBytesMax = uint64_t{1} << 20;

}  // namespace

Code MessageEndpoint::revoke_all() {
  in_ = {};
  // A seal also ends the writes of the sealed node itself (P1).
  for_each(attached_, [&](ReplicaId id) { detach(id); });
  own_steps_ = {};
  stored_end_ = Offset{0};
  if (!ring_->revoke_claims()) return Code::io;
  // An earlier process may have died between a store and its fence (P2).
  if (!std::exchange(revoked_once_, true)) return region_.persist_ring(Offset{0}, ring_bytes_);
  return region_.persist_stores();
}

Result<Grant> MessageEndpoint::grant(ReplicaId writer, Term term) {
  Peer* const peer = peer_of(writer);
  if (peer == nullptr) return fail(Code::invalid, "a grant needs another replica to write");
  if (in_.writer != nullptr) {
    return fail(Code::internal, "a grant is open; it has to be revoked first (P4)");
  }
  GrantBlob blob{.target_instance = peer->connection.own_instance(),
                 .writer_instance = peer->connection.peer_instance()};
  if (blob.writer_instance == 0) {
    return fail(Code::not_yet, formatted("replica {} has not introduced itself yet", writer));
  }
  if (!dispatcher_.platform().draw(blob.key) || !grant_key_.set_key(blob.key)) {
    return fail(Code::io, "cannot make the key of a grant");
  }
  if (tell_at_ns_ != 0) tell_cell();
  in_.writer = last_writer_ = peer;
  return Grant{term, ++generation_, encode(blob)};
}

// The write that it answers may be forged, so the answer says only what stays true for ever.
void MessageEndpoint::tell_revoked(Peer& peer) {
  const uint64_t ended = in_.writer != nullptr ? generation_ - 1 : generation_;
  peer.connection.send(peer.connection.key(), {.kind = Kind::revoked, .generation = ended});
}

bool MessageEndpoint::take_write(Peer& peer, const Frame& frame) {
  const Header& header = frame.header;
  if (&peer != in_.writer || header.generation != generation_) {
    tell_revoked(peer);
    return false;
  }
  if (!genuine(peer, grant_key_, frame) || frame.rest.size() > ring_bytes_) return false;
  // A second attachment numbers its writes from 0 again. They would be acknowledged as repetitions,
  // and never be stored.
  if (in_.attachment == 0) in_.attachment = header.attachment;
  if (in_.attachment != header.attachment) return false;
  // An ordered carrier repeats nothing, so a gap stays. Its answers name only the end of the bytes.
  if (peer.connection.ordered() && header.sequence != in_.arrived.window.expected()) {
    in_ = {};
    tell_revoked(peer);
    return false;
  }
  in_.arrived.end = std::max(in_.arrived.end, Offset{header.at + frame.rest.size()});
  in_.arrived.newest_number = std::max(in_.arrived.newest_number, header.number);
  in_.owes_answer |= !frame.rest.empty() || !peer.connection.ordered();
  in_.more_follows = peer.connection.ordered() &&
                     frame.rest.size() + kCacheLineBytes >= peer.connection.piece_bytes();
  if (in_.gathered_bytes == 0)
    in_.gathers_until_ns = dispatcher_.now_ns() + std::min(kRestWaitNs, options_.round_trip_ns / 5);
  in_.gathered_bytes += frame.rest.size();
  if (!in_.arrived.window.admit(header.sequence)) return true;
  if (const Bytes bytes = peer.connection.plain_rest(frame); !bytes.empty())
    region_.store_ring(Offset{header.at}, bytes.data(), bytes.size());
  if (header.with_commit != 0 && header.number > in_.commit_number) {
    const auto cell = load<CommitPart>(frame.part);
    in_.commit = {Term{cell.term}, Position{cell.committed}, static_cast<uint32_t>(cell.chain),
                  Position{cell.trim_to}};
    in_.commit_number = header.number;
  }
  return true;
}

// One step of persisting and one answer serve all writes of a burst.
void MessageEndpoint::end_burst() {
  if (!in_.owes_answer) return;
  if (in_.more_follows && region_.persistence() == Persistence::disk &&
      in_.gathered_bytes < std::min(kGatheredBytesMax, ring_bytes_ / 8) &&
      dispatcher_.look_at_clock() < in_.gathers_until_ns)
    return;
  in_.owes_answer = false;
  in_.gathered_bytes = 0;
  in_.steps.want(in_.arrived);
  answer_persisted();
}

bool MessageEndpoint::answer_persisted() {
  const Arrived* const persisted = in_.steps.poll(region_);
  if (persisted == nullptr) return false;
  CAISSON_INVARIANT(in_.writer != nullptr,
                    "writes are acknowledged only while their grant is open (P6)");
  const bool ordered = in_.writer->connection.ordered();
  in_.writer->connection.send(grant_key_,
                              {.kind = Kind::persisted,
                               .generation = generation_,
                               .attachment = in_.attachment,
                               .sequence = persisted->window.expected(),
                               .at = ordered ? persisted->end.value : persisted->newest_number},
                              view_of(standing_.cell), persisted->window.later());
  in_.answered_end = persisted->end;
  told_ = cell_of(standing_.cell);
  tell_at_ns_ = 0;
  return true;
}

bool MessageEndpoint::answer(Peer& peer, const Frame& question) {
  const Header& header = question.header;
  // A host that replays a question must not make this one send again.
  if (header.number <= peer.heard.question_number) return false;
  peer.heard.question_number = header.number;
  if (header.kind == Kind::ask) {
    send_standing(peer, header.sequence);
    return header.sequence != 0;
  }
  const auto asked = load<ReadPart>(question.part);
  const size_t piece = peer.connection.piece_bytes();
  const size_t bytes = std::min<uint64_t>({asked.bytes, kReadPieces * piece, ring_bytes_});
  for (size_t i = 0; i * piece < bytes && !region_.poisoned(); ++i) {
    if ((asked.wanted >> i & 1) == 0) continue;
    const Offset at{header.at + i * piece};
    peer.connection.send(peer.connection.key(),
                         {.kind = Kind::data, .sequence = header.sequence, .at = at.value}, {},
                         ring_at(at, std::min(piece, bytes - i * piece)));
  }
  return true;
}

// A poisoned replica stays silent, because it may just have answered a read with zeros (R44).
void MessageEndpoint::send_standing(Peer& peer, uint64_t nonce) {
  if (region_.poisoned()) return;
  peer.connection.send(peer.connection.key(), {.kind = Kind::standing, .sequence = nonce},
                       view_of(standing_));
}

void MessageEndpoint::tell_cell() {
  told_ = cell_of(standing_.cell);
  tell_at_ns_ = 0;
  send_standing(*last_writer_, 0);
  dispatcher_.flush();
}

// The cell waits, because the answer to the next write carries it for free. It waits only a little
// if a trim or an append may need it, and not at all if a commit may need it (P12).
void MessageEndpoint::publish(const TargetCell& cell) {
  standing_.published = 1;
  if (std::exchange(standing_.cell, words_of(cell)) == words_of(cell) || last_writer_ == nullptr)
    return;
  if (in_.writer == nullptr && cell.term == told_.term) return;
  if (told_.validated_end < std::min(cell.validated_end, in_.answered_end)) return tell_cell();
  const bool urgent = !last_writer_->connection.ordered() || cell.head != told_.head ||
                      cell.applied != told_.applied ||
                      cell.validated_end >= told_.validated_end + ring_bytes_ / 8;
  const uint64_t at_ns = dispatcher_.now_ns() + options_.round_trip_ns / (urgent ? 10 : 1);
  if (tell_at_ns_ == 0 || at_ns < tell_at_ns_) tell_at_ns_ = at_ns;
}

void MessageEndpoint::publish_promise(Term promised, uint64_t birth) {
  standing_.promised = promised.value;
  standing_.region_id = birth;
}

uint32_t MessageEndpoint::attend() {
  for_each(once_silent_, [&](ReplicaId id) {
    if (Peer& peer = *peer_of(id); peer.heard.silent) ask_in_passing(peer);
  });
  const bool gathered = in_.owes_answer;
  end_burst();
  if (answer_persisted() || gathered) dispatcher_.flush();
  if (tell_at_ns_ != 0 && dispatcher_.look_at_clock() >= tell_at_ns_) tell_cell();
  return 0;
}

CommitCell MessageEndpoint::commit_cell(ReplicaId writer) const {
  return peer_of(writer) == in_.writer ? in_.commit : CommitCell{};
}

}  // namespace caisson::transport::message
