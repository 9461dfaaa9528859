// SPDX-License-Identifier: BSD-3-Clause
// Definitions of BasicShmEndpoint as a target: it grants and revokes the right to write its ring.
// Included by shm_endpoint_impl.hpp.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <vector>

#include "pmem/presence.hpp"
#include "transport/shm/asymmetric_fence.hpp"
#include "transport/shm/cells.hpp"
#include "transport/shm/endpoint_support.hpp"
#include "transport/shm/shm_endpoint.hpp"

namespace caisson::transport::shm {

template <class Probe>
Code BasicShmEndpoint<Probe>::revoke_all() {
  // A seal also ends the writes of the sealed node itself (P1).
  fence_stores();
  attached_ = live_ = ReplicaSet{};
  own_steps_ = {};  // of a term that is over, and must not count in a later one
  revoke_claims();
  if (claims_.stuck()) return Code::io;

  Control& control = own_control();
  store_word(control.grant.open, 0);
  pmem::full_fence();
  // Writers that rely on the fence of this process have no fence of their own. If this process
  // cannot make them fence, it waits instead.
  if (!granted_writer_gone() && !heavy_half() && load_word(control.header.revoker_fences) != 0) {
    outwait_light_writers();
  }
  if (const Code code = rehome_allowances(); code != Code::ok) return code;
  if (!revoked_once_) {
    // An earlier process of this replica may have died between a store and its write-back, so the
    // whole ring is persisted once.
    if (const Code code = region_.persist_ring(Offset{0}, region_.geometry().ring_bytes);
        code != Code::ok)
      return code;
    revoked_once_ = true;
  }
  for (auto& writer : control.writers) store_word(writer.line.allowance, 0);
  return Code::ok;
}

template <class Probe>
bool BasicShmEndpoint<Probe>::writer_gone(size_t writer,
                                          const pmem::ProcessIdentity& process) const {
  const auto thread = StoringThread::unpack(load_word(own_control().writers[writer].line.thread));
  // False: the line still names a thread of another process that used it before.
  const bool told = thread.process == process.pid;
  return (told && pmem::thread_gone(process, thread.number, process_)) ||
         watches_[writer].dead(process) ||
         (held_presence(writer, process) && region_.presence_ended(process));
}

template <class Probe>
bool BasicShmEndpoint<Probe>::held_presence(size_t writer,
                                            const pmem::ProcessIdentity& process) const {
  return load_word(own_control().presence[writer]) == pmem::presence_word(process);
}

// True if the holder of the latest grant has ended. Holders of earlier grants do not matter,
// because they were fenced when those grants were revoked.
template <class Probe>
bool BasicShmEndpoint<Probe>::granted_writer_gone() const {
  const size_t writer = granted_to_.value;
  return writer != 0 &&
         writer_gone(writer, read_process(own_control().writers[writer].line.process));
}

// Waits until the stores of writers that execute no fence are in memory. There are such writers if
// an earlier process of this replica could use membarrier, and this one may not. A writer that
// still counts bytes under the closed grant has looked at that grant before it was closed. The
// stores that it counts are then at worst in its processor's store buffer, which empties within
// microseconds.
template <class Probe>
void BasicShmEndpoint<Probe>::outwait_light_writers() {
  Control& control = own_control();
  for (size_t id = 0; id < kWriters; ++id) {
    const pmem::ProcessIdentity writer = read_process(control.writers[id].line.process);
    if (!writer.known() || writer_gone(id, writer) || pmem::proven_dead(writer)) continue;
    ::usleep(kStoreBufferUs);
    break;
  }
  store_word(control.header.revoker_fences, 0);  // later writers fence themselves
}

template <class Probe>
Code BasicShmEndpoint<Probe>::rehome_allowances() {
  SegmentSet segments(region_.geometry());
  std::vector<pmem::ProcessIdentity> writers, present;
  for (size_t id = 0; id < kWriters; ++id) {
    const WriterLine& line = own_control().writers[id].line;
    const auto allowance = Allowance::unpack(load_word(line.allowance));
    if (allowance.count == 0) continue;
    // Read after the allowance, because a writer publishes its identity before its allowance.
    const pmem::ProcessIdentity writer = read_process(line.process);
    if (writer_gone(id, writer)) {
      const Code code =
          region_.persist_ring(Offset{allowance.first * segment_bytes_},
                               std::min(allowance.count * segment_bytes_, ring_mask_ + 1));
      if (code != Code::ok) return code;
      continue;
    }
    segments.add(allowance);
    writers.push_back(writer);
    if (held_presence(id, writer)) present.push_back(writer);
  }
  // Elections in quick succession leave no time for maintain(). A file never shrinks, so old slots
  // are used before it grows.
  if (region_.spare_slots_ready() < segments.list().size()) {
    if (const Code code = region_.take_back(drained_writers()); code != Code::ok) return code;
  }
  return region_.rehome(segments.list(), writers, present);
}

template <class Probe>
Result<Grant> BasicShmEndpoint<Probe>::grant(ReplicaId writer, Term term) {
  Control& control = own_control();
  if (writer.value > kReplicaIdMax || writer == self_) {
    return fail(Code::invalid, "a grant needs another replica to write");
  }
  if (load_word(control.grant.open) != 0) {
    return fail(Code::internal, "a grant is open; it has to be revoked first (P4)");
  }
  watch_writer(writer.value);
  Grant grant;
  grant.term = term;
  grant.generation = load_word(control.grant.last) + 1;
  const GrantBlob blob{kControlMagic, region_.uuid(), region_.manifest_generation(),
                       region_.geometry().ring_bytes, segment_bytes_};
  const auto bytes = std::as_bytes(std::span(&blob, 1));
  grant.blob.assign(bytes.begin(), bytes.end());
  granted_to_ = writer;
  store_word(control.grant.last, grant.generation);
  store_word(control.grant.open, grant.generation);
  return grant;
}

template <class Probe>
void BasicShmEndpoint<Probe>::publish(const TargetCell& cell) {
  publish_cell(own_control().published, cell);
}

template <class Probe>
void BasicShmEndpoint<Probe>::publish_promise(Term promised, uint64_t birth) {
  store_word(own_control().promise.birth, birth);
  store_word(own_control().promise.promised, promised.value);
  pmem::full_fence();  // one-sided readers see the promise before the reply to the seal (P19)
}

template <class Probe>
CommitCell BasicShmEndpoint<Probe>::commit_cell(ReplicaId writer) const {
  if (writer.value > kReplicaIdMax) return {};
  return read_commit(own_control().writers[writer.value].commit);
}

template <class Probe>
void BasicShmEndpoint<Probe>::watch_writer(size_t writer) {
  watches_[writer].watch(read_process(own_control().writers[writer].line.process));
}

template <class Probe>
std::vector<pmem::Drained> BasicShmEndpoint<Probe>::drained_writers() {
  std::vector<pmem::Drained> drained;
  for (size_t id = 0; id < kWriters; ++id) {
    const WriterLine& line = own_control().writers[id].line;
    const uint64_t through = load_word(line.drained_through);
    const pmem::ProcessIdentity writer = read_process(line.process);
    if (writer.known()) drained.push_back({writer, through});
  }
  return drained;
}

template <class Probe>
Code BasicShmEndpoint<Probe>::maintain() {
  for (size_t id = 0; id < kWriters; ++id) watch_writer(id);
  const Code code = region_.maintain(drained_writers());
  for (uint8_t id = 0; id <= kReplicaIdMax; ++id) {
    // A failure is no error here, because the peer may not have started yet.
    if (!peers_[id].path.empty()) (void)warm(ReplicaId{id});
  }
  return code;
}

}  // namespace caisson::transport::shm
