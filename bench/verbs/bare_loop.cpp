// SPDX-License-Identifier: BSD-3-Clause
#include "bench/verbs/bare_loop.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>
#include <x86intrin.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/clock.hpp"
#include "bench/verbs/bare_half.hpp"
#include "core/log/crc32c.hpp"
#include "transport/verbs/requests.hpp"

namespace caisson::transport::verbs {

namespace {

constexpr uint32_t kBareBatchesMax = 64;  // under way to one target
// The first word of a batch has its number above its length in bytes.
constexpr unsigned kLengthBits = 25;
constexpr uint64_t kAnswered = 0x80;  // in the id of a completion, beside the index of its target
constexpr uint32_t kTargetsMax = 6;   // of the largest cluster
constexpr uint64_t kStuckNs = 10'000'000'000;
constexpr uint64_t kLookEvery = 64;
constexpr uint64_t kMagic = 0x3165726162736961;

struct HalfBytes {
  uint64_t magic;
  std::array<uint8_t, 16> gid;
  uint16_t lid;
  uint16_t reads;
  uint32_t mtu;
  uint32_t pair;
  uint32_t key;
  uint64_t at;
  uint64_t flushes;
};
static_assert(sizeof(HalfBytes) == 56);

Error system_error(const std::string& what, int error) {
  const Code code = error == EACCES || error == EPERM ? Code::denied
                    : error == ENOENT                 ? Code::not_found
                    : error == ENOSPC                 ? Code::no_space
                                                      : Code::io;
  return {code, what + ": " + std::strerror(error)};
}

// Memory that adapters may reach as long as the object exists.
class Memory {
 public:
  ~Memory() {
    if (at_ != MAP_FAILED) ::munmap(at_, kBareBytes);
  }
  // "": memory without a file.
  static Result<std::unique_ptr<Memory>> map(const std::string& path, bool device) {
    auto memory = std::make_unique<Memory>();
    int fd = -1;
    if (!path.empty()) {
      fd = ::open(path.c_str(), O_RDWR | O_CLOEXEC | (device ? 0 : O_CREAT), 0600);
      if (fd < 0 || (!device && ::ftruncate(fd, kBareBytes) != 0)) {
        const int error = errno;
        if (fd >= 0) ::close(fd);
        return tl::unexpected(system_error("'" + path + "' cannot be opened", error));
      }
    }
    memory->at_ = ::mmap(nullptr, kBareBytes, PROT_READ | PROT_WRITE,
                         MAP_SHARED | (fd < 0 ? MAP_ANONYMOUS : 0), fd, 0);
    const int error = errno;
    if (fd >= 0) ::close(fd);
    if (memory->at_ == MAP_FAILED) {
      return tl::unexpected(system_error("'" + path + "' cannot be mapped", error));
    }
    std::memset(memory->at_, 0, kBareBytes);
    return memory;
  }
  std::byte* at() const { return static_cast<std::byte*>(at_); }

 private:
  void* at_ = MAP_FAILED;
};

struct Registered {
  Owned<ibv_pd> domain;
  Owned<ibv_cq> completions;
  Owned<ibv_mr> memory;
};

Result<Registered> prepare(const Device& device, void* at, unsigned access, uint32_t completions,
                           const std::string& what) {
  Registered made;
  made.domain.reset(::ibv_alloc_pd(device.context()));
  made.completions.reset(
      ::ibv_create_cq(device.context(), static_cast<int>(completions), nullptr, nullptr, 0));
  if (!made.domain || !made.completions) {
    return fail(Code::no_space, device.name() + " has no room for a bare connection");
  }
  auto memory = device.register_memory(made.domain.get(), at, kBareBytes, access, what);
  if (!memory) return tl::unexpected(memory.error());
  made.memory = std::move(*memory);
  return made;
}

bool await_marks(QueuePair& half, uint64_t id, uint32_t count) {
  while (count != 0 && half.receive(id, nullptr, 0, 0) == Code::ok) --count;
  return count == 0;
}

// Calls `take` with each new completion.
template <class Take>
Result<void> reap_each(ibv_cq& queue, const Take& take) {
  std::array<ibv_wc, 32> done;
  const int n = ::ibv_poll_cq(&queue, static_cast<int>(done.size()), done.data());
  if (n < 0) return fail(Code::io, "the adapter's completions cannot be read");
  for (const ibv_wc& wc : std::span(done).first(static_cast<size_t>(n))) {
    if (wc.status != IBV_WC_SUCCESS)
      return fail(Code::io,
                  std::string("a bare write ended in error: ") + ::ibv_wc_status_str(wc.status));
    if (!take(wc)) return fail(Code::io, "a bare connection takes no further request");
  }
  return {};
}

class Target final : public BareTarget {
 public:
  explicit Target(const Patience& patience) : patience_(patience) {}
  Result<void> open(std::shared_ptr<Device> device, const std::string& path, bool on_device) {
    device_ = std::move(device);
    auto memory = Memory::map(path, on_device);
    if (!memory) return tl::unexpected(memory.error());
    memory_ = std::move(*memory);
    access_ = IBV_ACCESS_REMOTE_WRITE | IBV_ACCESS_REMOTE_READ;
#ifdef CAISSON_HAVE_RDMA_FLUSH
    if (on_device && device_->limits().flush) {
      flushes_ = true;
      access_ |= IBV_ACCESS_FLUSH_PERSISTENT | IBV_ACCESS_FLUSH_GLOBAL;
    }
#endif
    auto made = prepare(*device_, memory_->at(), access_ | unsigned{IBV_ACCESS_LOCAL_WRITE},
                        2 * kWriteDepth, path);
    if (!made) return tl::unexpected(made.error());
    registered_ = std::move(*made);
    return {};
  }

  Result<BareHalf> connect(const BareHalf& theirs) override {
    auto half = QueuePair::create(*device_, registered_.domain.get(), registered_.completions.get(),
                                  {kWriteDepth, kInlineBytes, false, patience_, kBareBatchesMax});
    if (!half) return tl::unexpected(half.error());
    half_ = std::move(*half);
    writer_ = {theirs.at, theirs.key};
    if (half_.listen(theirs.remote, 0, access_) != Code::ok || half_.speak(0) != Code::ok ||
        !await_marks(half_, 0, kBareBatchesMax)) {
      return fail(Code::io, device_->name() + " cannot be connected to the leader's adapter");
    }
    return BareHalf{{device_->address(), half_.number()},
                    reinterpret_cast<uint64_t>(memory_->at()),
                    registered_.memory->rkey,
                    flushes_};
  }

  Result<bool> serve(const Persist& persist) override {
    uint32_t mark = 0;
    uint64_t bytes = 0;
    Result<void> done = reap_each(*registered_.completions, [&](const ibv_wc& wc) {
      if (wc.wr_id == kAnswered) return true;
      mark = be32toh(wc.imm_data);
      bytes += wc.byte_len;
      return await_marks(half_, 0, 1);
    });
    if (done && bytes != 0) {
      bytes = std::min(bytes, kBareBytes);
      done = persist({memory_->at() + (cursor_ + bytes <= kBareBytes ? cursor_ : 0), bytes})
                 .and_then([&] { return answer(mark); });
    }
    uint32_t batches = 0;
    while (batches < kBareBatchesMax && (verify_at(cursor_) || verify_at(0))) ++batches;
    return done.map([&] { return bytes != 0 || batches != 0; });
  }

 private:
  Result<void> answer(uint32_t mark) {
    requests_.begin(kAnswered);
    requests_.write(&mark, sizeof mark, 0, writer_, true);
    requests_.mark_last(mark);
    requests_.signal_last();
    if (requests_.post(*half_.get())) return {};
    return fail(Code::io, "a bare answer could not be posted");
  }

  // False: no newer batch begins there.
  bool verify_at(uint64_t at) {
    const uint64_t stamp = load_word(*reinterpret_cast<const uint64_t*>(memory_->at() + at));
    const uint64_t bytes = stamp % (uint64_t{1} << kLengthBits);
    if (stamp <= verified_ || at + bytes > kBareBytes) return false;
    verified_ = stamp;
    checksum_ = log::crc32c(checksum_, memory_->at() + at, bytes);
    cursor_ = (at + bytes) % kBareBytes;
    return true;
  }

  const Patience patience_;
  std::shared_ptr<Device> device_;
  std::unique_ptr<Memory> memory_;
  Registered registered_;
  unsigned access_ = 0;
  bool flushes_ = false;
  QueuePair half_;
  RemoteMemory writer_;
  Requests requests_;
  uint64_t cursor_ = 0;
  uint64_t verified_ = 0;
  uint32_t checksum_ = 0;
};

class Loop final : public BareLoop {
 public:
  Result<void> open(std::shared_ptr<Device> device, const Patience& patience) {
    device_ = std::move(device);
    patience_ = patience;
    auto memory = Memory::map("", false);
    if (!memory) return tl::unexpected(memory.error());
    memory_ = std::move(*memory);
    auto made = prepare(*device_, memory_->at(), IBV_ACCESS_LOCAL_WRITE | IBV_ACCESS_REMOTE_WRITE,
                        2 * kWriteDepth * kTargetsMax, "memory");
    if (!made) return tl::unexpected(made.error());
    registered_ = std::move(*made);
    return {};
  }

  Result<BareHalf> offer() override {
    auto half = QueuePair::create(*device_, registered_.domain.get(), registered_.completions.get(),
                                  {kWriteDepth, kInlineBytes, device_->limits().flush, patience_,
                                   kBareBatchesMax, kInlineMost});
    if (!half) return tl::unexpected(half.error());
    peers_.push_back({std::move(*half), {}, 0});
    BareHalf ours;
    ours.remote = {device_->address(), peers_.back().half.number()};
    ours.at = reinterpret_cast<uint64_t>(spare_word());
    ours.key = registered_.memory->rkey;
    return ours;
  }

  Result<void> connect(const BareHalf& theirs) override {
    Peer& peer = peers_.back();
    peer.memory = {theirs.at, theirs.key};
    flushes_ = device_->limits().flush && theirs.flushes && (peers_.size() == 1 || flushes_);
    if (peer.half.listen(theirs.remote, 0, IBV_ACCESS_REMOTE_WRITE) != Code::ok ||
        peer.half.speak(0) != Code::ok ||
        !await_marks(peer.half, kAnswered | (peers_.size() - 1), kBareBatchesMax)) {
      return fail(Code::io, device_->name() + " cannot be connected to a follower's adapter");
    }
    return {};
  }

  Method set_style(const BareStyle& style) override {
    style_ = style;
    if (style_.method == Method::flush && !flushes_) style_.method = Method::read_after_write;
    return style_.method;
  }

  Result<uint64_t> run(uint64_t bytes, uint32_t inflight, uint32_t needed, uint64_t slice_ns,
                       const std::function<void(uint64_t)>& took) override {
    const uint64_t until = monotonic_ns() + slice_ns;
    const uint64_t of_a_batch = (style_.batch_bytes + bytes - 1) / bytes;
    uint64_t begun = 0, done = 0, moved = 0;
    bool more = true;
    for (uint64_t turns = 1; more || done != begun; ++turns) {
      while (more && begun - done < inflight && may_post()) {
        const uint64_t operations = std::min(of_a_batch, inflight - (begun - done));
        batches_[++posted_ % kBareBatchesMax] = {now(), operations};
        if (!post(operations * bytes)) return fail(Code::io, "a bare write could not be posted");
        begun += operations;
      }
      if (const auto reaped = reap(); !reaped) return tl::unexpected(reaped.error());
      while (std::ranges::count_if(
                 peers_, [&](const Peer& peer) { return peer.done > counted_; }) >= needed) {
        const Posted& batch = batches_[++counted_ % kBareBatchesMax];
        took(now() - batch.since);
        done += batch.operations;
        moved = 0;
      }
      if (turns % kLookEvery != 0) continue;
      const uint64_t now_ns = monotonic_ns();
      if (moved == 0) moved = now_ns;
      if (now_ns - moved > kStuckNs) return fail(Code::timed_out, "a bare write is not completed");
      more = now_ns < until;
    }
    return done;
  }

 private:
  struct Peer {
    QueuePair half;
    RemoteMemory memory;
    uint64_t done;  // batches
  };
  struct Posted {
    uint64_t since;
    uint64_t operations;
  };

  uint64_t now() const { return style_.clock != nullptr ? style_.clock() : __rdtsc(); }
  // Takes reads and answers. No batch begins there.
  std::byte* spare_word() const { return memory_->at() + kBareBytes - sizeof(uint64_t); }

  bool may_post() const {
    return std::ranges::all_of(
        peers_, [&](const Peer& peer) { return posted_ - peer.done < kBareBatchesMax; });
  }

  bool post(uint64_t bytes) {
    if (cursor_ + bytes > kBareBytes) cursor_ = 0;
    const uint64_t at = std::exchange(cursor_, cursor_ + bytes);
    const uint64_t stamp = posted_ << kLengthBits | bytes;
    std::memcpy(memory_->at() + at, &stamp, sizeof stamp);
    const uint32_t key = registered_.memory->lkey;
    bool posted = true;
    for (size_t i = 0; posted && i < peers_.size(); ++i) {
      const Peer& peer = peers_[i];
      requests_.begin(i);
      requests_.write(memory_->at() + at, static_cast<uint32_t>(bytes), key, peer.memory + at,
                      bytes <= peer.half.inline_bytes());
      switch (style_.method) {
        case Method::flush: requests_.flush(0); break;
        case Method::target_flush: requests_.mark_last(static_cast<uint32_t>(posted_)); break;
        default: requests_.read(spare_word(), sizeof(uint64_t), key, peer.memory + at);
      }
      requests_.signal_last();
      const bool singly = style_.post_singly && posted_ - peer.done <= 2;
      posted = style_.method == Method::flush ? requests_.post_flushing(*peer.half.get())
               : singly                       ? requests_.post_singly(*peer.half.get())
                                              : requests_.post(*peer.half.get());
    }
    __builtin_prefetch(memory_->at() + cursor_, 1);
    return posted;
  }

  Result<void> reap() {
    return reap_each(*registered_.completions, [&](const ibv_wc& wc) {
      Peer& peer = peers_[wc.wr_id & ~kAnswered];
      if (style_.method != Method::target_flush) ++peer.done;
      if ((wc.wr_id & kAnswered) == 0) return true;
      peer.done += be32toh(wc.imm_data) - static_cast<uint32_t>(peer.done);
      return await_marks(peer.half, wc.wr_id, 1);
    });
  }

  std::shared_ptr<Device> device_;
  Patience patience_;
  std::unique_ptr<Memory> memory_;
  Registered registered_;
  std::vector<Peer> peers_;
  bool flushes_ = false;
  BareStyle style_;
  Requests requests_;
  uint64_t cursor_ = 0;
  std::array<Posted, kBareBatchesMax> batches_{};  // by their numbers, which begin at 1
  uint64_t posted_ = 0;
  uint64_t counted_ = 0;
};

}  // namespace

std::vector<std::byte> encode(const BareHalf& half) {
  HalfBytes out{};
  out.magic = kMagic;
  std::memcpy(out.gid.data(), half.remote.address.gid.raw, out.gid.size());
  out.lid = half.remote.address.lid;
  out.reads = half.remote.address.reads;
  out.mtu = half.remote.address.mtu;
  out.pair = half.remote.number;
  out.key = half.key;
  out.at = half.at;
  out.flushes = half.flushes;
  const auto bytes = std::as_bytes(std::span(&out, 1));
  return {bytes.begin(), bytes.end()};
}

Result<BareHalf> decode_bare_half(std::span<const std::byte> bytes) {
  HalfBytes in;
  if (bytes.size() != sizeof in) return fail(Code::invalid, "not a half of a bare connection");
  std::memcpy(&in, bytes.data(), sizeof in);
  if (in.magic != kMagic || in.reads == 0 || in.reads > UINT8_MAX || in.mtu < IBV_MTU_256 ||
      in.mtu > IBV_MTU_4096 || in.pair == 0 || in.pair > 0xffffff ||
      in.at > UINT64_MAX - kBareBytes || in.flushes > 1) {
    return fail(Code::invalid, "not a half of a bare connection");
  }
  BareHalf half;
  std::memcpy(half.remote.address.gid.raw, in.gid.data(), in.gid.size());
  half.remote.address.lid = in.lid;
  half.remote.address.reads = static_cast<uint8_t>(in.reads);
  half.remote.address.mtu = static_cast<ibv_mtu>(in.mtu);
  half.remote.number = in.pair;
  half.at = in.at;
  half.key = in.key;
  half.flushes = in.flushes == 1;
  return half;
}

Result<std::unique_ptr<BareTarget>> BareTarget::open(std::shared_ptr<Device> device,
                                                     const std::string& path, bool on_device,
                                                     const Patience& patience) {
  auto target = std::make_unique<Target>(patience);
  if (const auto opened = target->open(std::move(device), path, on_device); !opened) {
    return tl::unexpected(opened.error());
  }
  return target;
}

Result<std::unique_ptr<BareLoop>> BareLoop::open(std::shared_ptr<Device> device,
                                                 const Patience& patience) {
  auto loop = std::make_unique<Loop>();
  if (const auto opened = loop->open(std::move(device), patience); !opened) {
    return tl::unexpected(opened.error());
  }
  return loop;
}

}  // namespace caisson::transport::verbs
