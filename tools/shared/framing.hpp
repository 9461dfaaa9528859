// SPDX-License-Identifier: BSD-3-Clause
// Entries on a byte stream.
//
// lines     One entry for each line, without its newline; `read` writes it with a newline. A last
//           line that has no newline is marked by kUnterminated after its payload. No line can
//           contain that mark. `read` removes it and writes no newline, so that the input comes
//           back byte for byte. If the line leaves no room for the mark in an entry, its last bytes
//           go into a second entry, which is marked, too. Every release reads both as one line.
//           A payload with any other newline would come back as several entries, and is refused.
// length32  Four bytes little endian with the number of payload bytes, and then these bytes. For
//           payloads of any content.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "caisson/types.hpp"

namespace caisson::tools {

enum class Framing : uint8_t { lines, length32 };

inline constexpr std::string_view kUnterminated = "\n\\";
inline constexpr uint32_t kFrameBytesMax = 256u << 20;

// A payload as the original line, without its mark.
struct Line {
  std::span<const std::byte> bytes;
  bool terminated = true;  // a newline ended the line
};
Line line_of(std::span<const std::byte> payload);

// Cuts the bytes of a file descriptor into payloads.
class FrameReader {
 public:
  FrameReader(int fd, Framing framing, uint32_t payload_bytes_max);

  // True: `payload` is the next one, and valid until the next call. False: the input has ended.
  // Errors: too_large, naming the line · invalid: the input ends within a frame · io.
  Result<bool> next(std::span<const std::byte>& payload);

  // True if next() would return without waiting for the input.
  bool ready() const;
  // Reads the input that is there, and waits at most `timeout_ms` for it. False: none came.
  Result<bool> fill(int timeout_ms);
  uint64_t taken() const { return taken_; }

 private:
  Result<bool> next_line(std::span<const std::byte>& payload);
  Result<bool> next_frame(std::span<const std::byte>& payload);
  size_t buffered() const { return end_ - begin_; }
  Error oversized(uint64_t bytes) const;
  std::span<const std::byte> take_unterminated();

  int fd_;
  Framing framing_;
  uint32_t payload_bytes_max_;
  std::vector<std::byte> buffer_;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t searched_ = 0;  // no newline in [begin_, begin_ + searched_)
  bool ended_ = false;
  uint64_t taken_ = 0;
};

// Buffers payloads for a file descriptor.
class FrameWriter {
 public:
  // `name`: the target, for messages.
  FrameWriter(int fd, Framing framing, std::string name = "standard output");

  // With `labelled`, the position and a tab come before the payload (lines only); each entry then
  // ends in a newline. unsupported: the payload is no line, and neither a label nor a terminal
  // shows that the output is for people · io: the disk is full, or another failure.
  Result<void> write(Position position, std::span<const std::byte> payload, bool labelled = false);
  // Writes the bytes without framing.
  Result<void> write_raw(std::string_view text);
  Result<void> flush();
  // The reader of a pipe has ended. This is no error, and nothing is written from then on.
  bool reader_gone() const { return reader_gone_; }

 private:
  int fd_;
  Framing framing_;
  std::string name_;
  bool to_terminal_;
  std::string buffer_;
  bool reader_gone_ = false;
};

}  // namespace caisson::tools
