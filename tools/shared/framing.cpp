// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/framing.hpp"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/text.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/standard_streams.hpp"

namespace caisson::tools {

namespace {

constexpr size_t kReadBytes = size_t{256} << 10;
constexpr size_t kWriteBytes = size_t{256} << 10;
constexpr size_t kLengthBytes = 4;
constexpr size_t kMarksBytes = 2 * kUnterminated.size();  // a last line may need two entries

uint32_t load_length(const std::byte* at) {
  uint32_t length = 0;
  std::memcpy(&length, at, sizeof length);
  return length;
}

}  // namespace

Line line_of(std::span<const std::byte> payload) {
  const std::string_view text(reinterpret_cast<const char*>(payload.data()), payload.size());
  // If there is an earlier newline, these two bytes are no mark, because no line contains a
  // newline.
  if (!text.ends_with(kUnterminated) || text.find('\n') != text.size() - kUnterminated.size()) {
    return {payload, true};
  }
  return {payload.first(payload.size() - kUnterminated.size()), false};
}

FrameReader::FrameReader(int fd, Framing framing, uint32_t payload_bytes_max)
    : fd_(fd), framing_(framing), payload_bytes_max_(payload_bytes_max) {}

Error FrameReader::oversized(uint64_t bytes) const {
  return Error{
      Code::too_large,
      formatted("{}{} holds {} than an entry may: {} bytes. Split it, or use a log with a larger "
                "entry_bytes_max",
                framing_ == Framing::lines ? "line " : "frame ", taken_ + 1,
                bytes == 0 ? "more" : formatted("{} bytes, more", bytes), payload_bytes_max_)};
}

// The rest of the input has no newline at its end. Takes as much of it as fits into an entry
// together with the mark.
std::span<const std::byte> FrameReader::take_unterminated() {
  std::byte* const start = buffer_.data() + begin_;
  const size_t bytes = std::min(buffered(), payload_bytes_max_ - kUnterminated.size());
  const size_t left = buffered() - bytes;
  std::memmove(start + bytes + kUnterminated.size(), start + bytes, left);
  std::memcpy(start + bytes, kUnterminated.data(), kUnterminated.size());
  begin_ += bytes + kUnterminated.size();
  end_ = begin_ + left;
  searched_ = left;
  return {start, bytes + kUnterminated.size()};
}

Result<bool> FrameReader::fill(int timeout_ms) {
  if (ended_) return false;
  // Polls also without a time limit, because the descriptor may be non-blocking.
  pollfd waiting{fd_, POLLIN, 0};
  const int ready = ::poll(&waiting, 1, timeout_ms);
  if (ready == 0 || (ready < 0 && errno == EINTR)) return false;
  if (begin_ > 0) {
    std::memmove(buffer_.data(), buffer_.data() + begin_, buffered());
    end_ -= begin_;
    begin_ = 0;
  }
  // More room than is read, so that a last line without newline gets its marks in place.
  if (buffer_.size() < end_ + kReadBytes) {
    buffer_.resize(std::max(buffer_.size() * 2, end_ + kReadBytes + kMarksBytes));
  }
  const ssize_t n = ::read(fd_, buffer_.data() + end_, buffer_.size() - end_ - kMarksBytes);
  if (n < 0) {
    if (errno == EINTR || errno == EAGAIN) return false;
    return fail(Code::io, std::string("standard input cannot be read: ") + std::strerror(errno));
  }
  if (n == 0) ended_ = true;
  end_ += static_cast<size_t>(n);
  return true;
}

bool FrameReader::ready() const {
  if (ended_) return true;
  if (framing_ == Framing::lines) {
    return buffered() > searched_ && std::memchr(buffer_.data() + begin_ + searched_, '\n',
                                                 buffered() - searched_) != nullptr;
  }
  return buffered() >= kLengthBytes &&
         buffered() - kLengthBytes >= load_length(buffer_.data() + begin_);
}

Result<bool> FrameReader::next(std::span<const std::byte>& payload) {
  const auto got = framing_ == Framing::lines ? next_line(payload) : next_frame(payload);
  if (got && *got) ++taken_;
  return got;
}

Result<bool> FrameReader::next_line(std::span<const std::byte>& payload) {
  for (;;) {
    const std::byte* start = buffer_.data() + begin_;
    const void* found = buffered() == searched_
                            ? nullptr
                            : std::memchr(start + searched_, '\n', buffered() - searched_);
    const auto* newline = static_cast<const std::byte*>(found);
    if (newline != nullptr) {
      payload = {start, newline};
      begin_ += payload.size() + 1;
      searched_ = 0;
      if (payload.size() > payload_bytes_max_) return tl::unexpected(oversized(payload.size()));
      return true;
    }
    searched_ = buffered();
    if (searched_ > payload_bytes_max_) return tl::unexpected(oversized(0));
    if (ended_) break;
    if (const auto filled = fill(-1); !filled) return tl::unexpected(filled.error());
  }
  if (buffered() == 0) return false;
  payload = take_unterminated();
  return true;
}

Result<bool> FrameReader::next_frame(std::span<const std::byte>& payload) {
  for (;;) {
    if (buffered() >= kLengthBytes) {
      const uint32_t length = load_length(buffer_.data() + begin_);
      if (length > payload_bytes_max_) return tl::unexpected(oversized(length));
      if (buffered() - kLengthBytes >= length) {
        payload = {buffer_.data() + begin_ + kLengthBytes, length};
        begin_ += kLengthBytes + length;
        return true;
      }
    }
    if (ended_) {
      if (buffered() == 0) return false;
      return fail(Code::invalid,
                  formatted("standard input ends within frame {}: --frame length32 expects four "
                            "bytes of length, little endian, then that many bytes, for each entry",
                            taken_ + 1));
    }
    if (const auto filled = fill(-1); !filled) return tl::unexpected(filled.error());
  }
}

FrameWriter::FrameWriter(int fd, Framing framing, std::string name)
    : fd_(fd), framing_(framing), name_(std::move(name)), to_terminal_(::isatty(fd) == 1) {}

Result<void> FrameWriter::write(Position position, std::span<const std::byte> payload,
                                bool labelled) {
  const auto text = [](std::span<const std::byte> bytes) {
    return std::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  };
  if (framing_ == Framing::length32) {
    const auto length = static_cast<uint32_t>(payload.size());
    buffer_.append(text(std::as_bytes(std::span(&length, 1))));
    buffer_.append(text(payload));
  } else {
    const Line line = line_of(payload);
    if (!labelled && !to_terminal_ && text(line.bytes).contains('\n')) {
      return fail(Code::unsupported,
                  formatted("the entry at position {} contains a newline, so as a line it would "
                            "become several entries: use --frame length32, or --json",
                            position));
    }
    if (labelled) buffer_.append(formatted("{}\t", position));
    buffer_.append(text(line.bytes));
    if (line.terminated || labelled) buffer_.push_back('\n');
  }
  return buffer_.size() >= kWriteBytes ? flush() : Result<void>{};
}

Result<void> FrameWriter::write_raw(std::string_view text) {
  buffer_.append(text);
  return buffer_.size() >= kWriteBytes ? flush() : Result<void>{};
}

Result<void> FrameWriter::flush() {
  const int error = reader_gone_ ? 0 : write_waiting(fd_, buffer_);
  buffer_.clear();
  reader_gone_ |= error == EPIPE;
  if (error == 0 || error == EPIPE) return {};
  return tl::unexpected(system_error(name_ + " cannot be written", error));
}

}  // namespace caisson::tools
