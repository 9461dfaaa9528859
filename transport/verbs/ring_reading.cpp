// SPDX-License-Identifier: BSD-3-Clause
#include "transport/verbs/ring_reading.hpp"

#include <fcntl.h>

#include <array>
#include <bit>
#include <cstring>
#include <optional>

#include "base/chance.hpp"
#include "base/invariant.hpp"
#include "base/text.hpp"

namespace caisson::transport::verbs {

namespace {

constexpr uint64_t kReadingMagic = 0x31'64'61'65'72'73'69'63;  // "cisread1"
constexpr uint32_t kReadsOfAStep = 2;  // the pieces on both sides of the wrap
// The owner may be a software adapter on a busy machine.
constexpr uint64_t kReadingRoundTripNs = 8'000'000;

// One end, as it describes itself. The reader leaves the memory out.
struct ReadingWords {
  uint64_t magic = kReadingMagic;
  std::array<uint8_t, 16> gid{};
  uint16_t lid = 0;
  uint8_t mtu = 0;
  uint8_t reads = 0;
  uint32_t pair = 0;
  uint32_t psn = 0;
  uint32_t ring_key = 0;
  uint32_t cell_key = 0;
  uint32_t reserved = 0;
  uint64_t ring_at = 0;
  uint64_t ring_bytes = 0;
  uint64_t cell_at = 0;
};
static_assert(sizeof(ReadingWords) == 72);

ReadingWords words_of(const ReadingHalf& half) {
  const Address& address = half.device->address();
  ReadingWords words{.lid = address.lid,
                     .mtu = static_cast<uint8_t>(address.mtu),
                     .reads = address.reads,
                     .pair = half.pair.number(),
                     .psn = half.psn};
  std::memcpy(words.gid.data(), address.gid.raw, words.gid.size());
  return words;
}

std::string text_of(const ReadingWords& words) {
  return {reinterpret_cast<const char*>(&words), sizeof words};
}

// Returns the words of the other end.
Result<ReadingWords> connect_half(ReadingHalf& half, const std::string& text, unsigned access) {
  ReadingWords other;
  if (text.size() == sizeof other) std::memcpy(&other, text.data(), sizeof other);
  if (other.magic != kReadingMagic || other.mtu < IBV_MTU_256 || other.mtu > IBV_MTU_4096 ||
      other.reads == 0) {
    return fail(Code::invalid, "the other end names no RDMA connection of this release");
  }
  Remote remote{{{}, other.lid, static_cast<ibv_mtu>(other.mtu), other.reads}, other.pair};
  std::memcpy(remote.address.gid.raw, other.gid.data(), other.gid.size());
  Code code = half.device->paths().find(remote.address);
  if (code == Code::ok) code = half.pair.listen(remote, other.psn, access);
  if (code == Code::ok) code = half.pair.speak(half.psn);
  if (code == Code::ok) return other;
  return fail(code, formatted("{} does not reach the adapter at {}: check the RDMA network",
                              half.device->name(), gid_text(remote.address)));
}

std::shared_ptr<ibv_pd> domain_of(const Device& device) {
  return Owned<ibv_pd>(::ibv_alloc_pd(device.context()));
}

}  // namespace

Result<ReadingHalf> ReadingHalf::make(std::shared_ptr<Device> device,
                                      std::shared_ptr<ibv_pd> domain, bool with_events) {
  ReadingHalf half;
  half.device = std::move(device);
  ibv_context* const context = half.device->context();
  half.domain = std::move(domain);
  if (with_events) half.events.reset(::ibv_create_comp_channel(context));
  const bool hears = half.events && ::fcntl(half.events->fd, F_SETFL, O_NONBLOCK) == 0;
  half.completions.reset(::ibv_create_cq(context, kReadsOfAStep, nullptr, half.events.get(), 0));
  if (!half.domain || !half.completions || hears != with_events) {
    return fail(Code::no_space, formatted("{} gives no further connection: {}; raise the limits on "
                                          "open files and on locked memory",
                                          half.device->name(), std::strerror(errno)));
  }
  auto pair = QueuePair::create(*half.device, half.domain.get(), half.completions.get(),
                                {kReadsOfAStep, 0, false, patience_of(kReadingRoundTripNs)});
  if (!pair) return tl::unexpected(pair.error());
  half.pair = std::move(*pair);
  half.psn = static_cast<uint32_t>(random_word()) & kPsnMask;
  return half;
}

// ---- The owner ----

Result<std::shared_ptr<ReadableRing>> ReadableRing::open(std::shared_ptr<Device> device,
                                                         std::span<const std::byte> ring,
                                                         std::span<const std::byte> cell) {
  auto made = std::make_shared<ReadableRing>();
  made->device = std::move(device);
  made->domain = domain_of(*made->device);
  if (!made->domain)
    return fail(Code::no_space, made->device->name() + " gives no protection domain");
  const auto pin = [&](std::span<const std::byte> bytes, Owned<ibv_mr>& as, const char* what) {
    return made->device
        ->register_memory(made->domain.get(), const_cast<std::byte*>(bytes.data()), bytes.size(),
                          IBV_ACCESS_REMOTE_READ, what)
        .map([&](Owned<ibv_mr> memory) { as = std::move(memory); });
  };
  return pin(ring, made->ring, "a ring, for mirrors")
      .and_then([&] { return pin(cell, made->cell, "a commit mark"); })
      .map([&] { return made; });
}

Result<ExposedRing> ExposedRing::open(std::shared_ptr<ReadableRing> ring,
                                      const std::string& reader) {
  auto half = ReadingHalf::make(ring->device, ring->domain, false);
  if (!half) return tl::unexpected(half.error());
  return ExposedRing(std::move(ring), std::move(*half), reader);
}

Result<std::string> ExposedRing::connect() {
  return connect_half(half_, reader_, IBV_ACCESS_REMOTE_READ).map([&](const ReadingWords&) {
    const ibv_mr& ring = *ring_->ring;
    const ibv_mr& cell = *ring_->cell;
    ReadingWords words = words_of(half_);
    words.ring_key = ring.rkey;
    words.ring_at = reinterpret_cast<uint64_t>(ring.addr);
    words.ring_bytes = ring.length;
    words.cell_key = cell.rkey;
    words.cell_at = reinterpret_cast<uint64_t>(cell.addr);
    return text_of(words);
  });
}

// ---- The reader ----

Result<RingReading> RingReading::open(std::shared_ptr<Device> device, size_t cell_bytes,
                                      size_t bytes_max) {
  std::vector<std::byte> buffer(cell_bytes + bytes_max);
  auto domain = domain_of(*device);
  auto half = ReadingHalf::make(std::move(device), std::move(domain), true);
  if (!half) return tl::unexpected(half.error());
  return half->device
      ->register_memory(half->domain.get(), buffer.data(), buffer.size(), IBV_ACCESS_LOCAL_WRITE,
                        "a mirror's buffer")
      .map([&](Owned<ibv_mr> memory) {
        half->buffer = std::move(memory);
        return RingReading(std::move(buffer), std::move(*half), cell_bytes);
      });
}

std::string RingReading::words() const { return text_of(words_of(half_)); }

Result<void> RingReading::connect(const std::string& owner) {
  const auto words = connect_half(half_, owner, 0);
  if (!words) return tl::unexpected(words.error());
  if (!std::has_single_bit(words->ring_bytes))
    return fail(Code::invalid, "the other end names no ring");
  ring_bytes_ = words->ring_bytes;
  ring_at_ = words->ring_at;
  ring_key_ = words->ring_key;
  cell_at_ = words->cell_at;
  cell_key_ = words->cell_key;
  return {};
}

Result<void> RingReading::post(size_t to, size_t bytes, uint64_t from, uint32_t key, bool last) {
  ibv_sge piece{reinterpret_cast<uint64_t>(&buffer_[to]), static_cast<uint32_t>(bytes),
                half_.buffer->lkey};
  ibv_send_wr request{};
  request.sg_list = &piece;
  request.num_sge = 1;
  request.opcode = IBV_WR_RDMA_READ;
  request.send_flags = last ? IBV_SEND_SIGNALED : 0;
  request.wr.rdma = {from, key};
  ibv_send_wr* refused = nullptr;
  if (::ibv_post_send(half_.pair.get(), &request, &refused) == 0) return {};
  return fail(Code::io, half_.device->name() + " takes no read: check the adapter");
}

Result<void> RingReading::read_cell() {
  reads_ring_ = false;
  return post(0, cell_bytes_, cell_at_, cell_key_, true);
}

Result<void> RingReading::begin(Offset at, size_t n) {
  CAISSON_INVARIANT(n <= buffer_.size() - cell_bytes_,
                    "the adapter reads no more than its buffer takes");
  if (n == 0) return read_cell();
  reads_ring_ = true;
  const uint64_t in_ring = at.value & (ring_bytes_ - 1);
  const size_t first = std::min<uint64_t>(n, ring_bytes_ - in_ring);
  auto posted = post(cell_bytes_, first, ring_at_ + in_ring, ring_key_, first == n);
  if (!posted || first == n) return posted;
  return post(cell_bytes_ + first, n - first, ring_at_, ring_key_, true);
}

Result<bool> RingReading::ended() {
  ibv_cq* queue = nullptr;
  void* context = nullptr;
  while (::ibv_get_cq_event(half_.events.get(), &queue, &context) == 0)
    ::ibv_ack_cq_events(queue, 1);
  ibv_wc done{};
  // The event is asked for first, so that no completion falls between the look and the request.
  const int count = ::ibv_req_notify_cq(half_.completions.get(), 0) != 0
                        ? -1
                        : ::ibv_poll_cq(half_.completions.get(), 1, &done);
  if (count == 0) return false;
  // The owner's adapter may reorder reads, so the cell is asked for only now. A fence would save
  // this wake-up, but on SoftRoCE a fenced read that has to be repeated never ends.
  if (count > 0 && done.status == IBV_WC_SUCCESS)
    return reads_ring_ ? read_cell().map([] { return false; }) : true;
  return fail(Code::io, formatted("a read by {} has failed ({}): check both adapters, and the RDMA "
                                  "network",
                                  half_.device->name(),
                                  count > 0 ? ::ibv_wc_status_str(done.status) : "no completions"));
}

}  // namespace caisson::transport::verbs
