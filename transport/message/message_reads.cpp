// SPDX-License-Identifier: BSD-3-Clause
// As initiator: asks peers for their ring, their promise and their cell.
#include "base/invariant.hpp"
#include "transport/message/message_endpoint.hpp"

namespace caisson::transport::message {

namespace {

// A poller waits so many round trips for an answer, and repeats its question so often in the first
// one.
constexpr uint64_t kPatienceRoundTrips = 20;
constexpr uint64_t kQuestionsPerRoundTrip = 4;
// On an ordered carrier, a target sends each change of its cell. It sends them only to its last
// writer, so a leader that was removed may learn of a later term in no other way.
constexpr uint64_t kAskAgainNs = 60'000'000'000;

Standing standing_in(const StandingPart& said) {
  const TargetCell cell = cell_of(said.cell);
  // If nothing is published, the ring proves nothing.
  const Offset head = said.published != 0 ? cell.head : Offset{UINT64_MAX};
  return {Term{said.promised}, said.region_id, head, cell.validated, cell.fault};
}

}  // namespace

// Waits until the answer has filled `into`, and serves the peers meanwhile. Otherwise two pollers
// that ask each other would wait for each other.
bool MessageEndpoint::ask(Peer& peer, Kind kind, Offset at, std::span<std::byte> into) const {
  if (peer.heard.silent) {
    ask_in_passing(peer);
    return false;
  }
  const size_t frames = (into.size() - 1) / peer.connection.piece_bytes() + 1;
  CAISSON_INVARIANT(frames <= kReadPieces, "each piece of an answer has its bit in the question");
  CAISSON_INVARIANT(question_.wanted == 0, "a poller waits for one answer at a time (P19)");
  question_ = {&peer,    kind == Kind::read ? Kind::data : Kind::standing,
               ++nonce_, static_cast<uint32_t>((uint64_t{1} << frames) - 1),
               at,       into};
  uint64_t waited_ns = 0, pause_ns = peer.connection.round_trip_ns() / kQuestionsPerRoundTrip;
  uint32_t missing = question_.wanted;
  uint64_t asked_in = 0;  // the number of an ordered carrier's connection
  for (uint64_t ask_at_ns = 0; question_.wanted != 0; dispatcher_.serve()) {
    if (dispatcher_.look_at_clock() < ask_at_ns) {
      dispatcher_.carrier().flush();
      dispatcher_.while_waiting();
      dispatcher_.platform().pause();
      continue;
    }
    if (waited_ns >= kPatienceRoundTrips * peer.connection.round_trip_ns()) {
      ++counts_.reads_late;
      peer.heard.silent = true;
      once_silent_.add(peer.connection.peer());
      question_.wanted = 0;
      return false;
    }
    if (waited_ns >= peer.connection.round_trip_ns()) pause_ns = peer.connection.round_trip_ns();
    waited_ns += pause_ns;
    ask_at_ns = dispatcher_.now_ns() + pause_ns;
    // While pieces arrive, a repetition would only make a slow link carry them twice.
    if (std::exchange(missing, question_.wanted) != question_.wanted) {
      if (peer.connection.ordered()) waited_ns = 0;
      continue;
    }
    const uint64_t stream = peer.connection.stream().number;
    if (peer.connection.ordered() && std::exchange(asked_in, stream) == stream) continue;
    const ReadPart part{static_cast<uint32_t>(into.size()), question_.wanted};
    peer.connection.send(peer.connection.key(),
                         {.kind = kind, .sequence = question_.nonce, .at = at.value},
                         kind == Kind::read ? view_of(part) : Bytes{});
    dispatcher_.carrier().flush();
  }
  return true;
}

// Asks for the cell without waiting, if none has come for a round trip.
void MessageEndpoint::ask_in_passing(Peer& peer) const {
  if (dispatcher_.look_at_clock() < peer.heard.ask_at_ns) return;
  peer.heard.ask_at_ns = dispatcher_.now_ns() + peer.connection.round_trip_ns();
  peer.connection.send(peer.connection.key(), {.kind = Kind::ask});
  dispatcher_.flush();
}

void MessageEndpoint::take_cell(Peer& peer, const TargetCellWords& cell, uint64_t number) {
  Heard& heard = peer.heard;
  if (number <= heard.cell_number) return;
  heard.cell = cell_of(cell);
  heard.cell_number = number;
  heard.ask_at_ns = dispatcher_.now_ns() + peer.connection.round_trip_ns();
  heard.silent = false;
}

bool MessageEndpoint::take_answer(Peer& peer, const Frame& frame) {
  const Header& header = frame.header;
  const bool standing = header.kind == Kind::standing;
  if (standing) take_cell(peer, load<StandingPart>(frame.part).cell, header.number);
  const bool of_round = standing && header.sequence > peer.heard.answered;
  if (of_round) {
    peer.heard.standing = load<StandingPart>(frame.part);
    peer.heard.answered = header.sequence;
  }
  if (question_.wanted == 0 || &peer != question_.peer || header.kind != question_.answer)
    return of_round && peer.connection.ordered();
  // The answer to an earlier question may show a promise that no longer stands (P19).
  if (header.sequence != question_.nonce) return false;
  const Bytes bytes = standing ? frame.part : peer.connection.plain_rest(frame);
  const uint64_t skip = header.at - question_.at.value;
  const size_t piece = peer.connection.piece_bytes();
  if (skip >= question_.into.size() || skip % piece != 0 ||
      bytes.size() != std::min(piece, question_.into.size() - skip)) {
    return false;
  }
  std::ranges::copy(bytes, question_.into.data() + skip);
  question_.wanted &= ~(1u << skip / piece);
  return true;
}

bool MessageEndpoint::read(ReplicaId target, Offset at, void* destination, size_t n) {
  Peer* const peer = peer_of(target);
  if (peer == nullptr || peer->connection.peer_instance() == 0) return false;
  const std::span into(static_cast<std::byte*>(destination), n);
  const size_t most = kReadPieces * peer->connection.piece_bytes();
  for (size_t done = 0; done < n; done += most) {
    if (!ask(*peer, Kind::read, at + done, into.subspan(done, std::min(most, n - done))))
      return false;
  }
  return true;
}

TargetCell MessageEndpoint::target_cell(ReplicaId target) const {
  Peer* const peer = peer_of(target);
  if (peer == nullptr) return {};
  if (!peer->connection.ordered() || peer->out == nullptr) {
    ask_in_passing(*peer);
  } else if (const uint64_t stream = peer->connection.stream().number;
             std::exchange(peer->out->asked_in, stream) != stream ||
             dispatcher_.now_ns() >= peer->heard.ask_at_ns + kAskAgainNs) {
    peer->heard.ask_at_ns = 0;
    ask_in_passing(*peer);
  }
  return peer->heard.cell;
}

Standing MessageEndpoint::standing_of(ReplicaId target) const {
  Peer* const peer = peer_of(target);
  if (peer == nullptr || peer->connection.peer_instance() == 0) return {};
  StandingPart said{};
  if (!ask(*peer, Kind::ask, Offset{0}, std::as_writable_bytes(std::span(&said, 1)))) return {};
  return standing_in(said);
}

uint64_t MessageEndpoint::ask_standings(ReplicaSet targets) {
  if (!dispatcher_.carrier().ordered()) return 0;
  ++nonce_;
  for_each(targets, [&](ReplicaId id) {
    if (Peer* const peer = peer_of(id))
      peer->connection.send(peer->connection.key(), {.kind = Kind::ask, .sequence = nonce_});
  });
  dispatcher_.flush();
  return nonce_;
}

// The answer to an earlier question may show a promise that no longer stands (P19).
Standing MessageEndpoint::standing_since(ReplicaId target, uint64_t round) const {
  const Peer* const peer = peer_of(target);
  const bool answered = peer != nullptr && peer->heard.answered >= round;
  return answered ? standing_in(peer->heard.standing) : Standing{};
}

}  // namespace caisson::transport::message
