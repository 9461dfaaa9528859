// SPDX-License-Identifier: BSD-3-Clause
// Ways to open a device and to watch it.
#pragma once

#include <gmock/gmock.h>

#include <stdexcept>

#include "tests/support/dpdk_ports.hpp"
#include "tests/support/waiting.hpp"

namespace caisson::transport::dpdk {

using ::testing::HasSubstr;

inline std::unique_ptr<PortGroup> opened(const DeviceOptions& options) {
  auto device = open_device(options);
  if (!device) throw std::runtime_error(device.error().message);
  return std::move(*device);
}

inline Error refusal_of(const DeviceOptions& options) {
  const auto device = open_device(options);
  return device ? Error{Code::ok, "it opens"} : device.error();
}

// `work` is done again and again meanwhile. Empty `words`: waits until there is no trouble.
inline ::testing::AssertionResult reports(
    PortGroup& device, const std::string& words, const std::function<void()>& work = [] {}) {
  std::string trouble;
  const bool found = test::eventually([&] {
    work();
    trouble = device.ports()[0].trouble;
    return words.empty() ? trouble.empty() : trouble.find(words) != std::string::npos;
  });
  return ::testing::AssertionResult(found) << "the trouble is: " << trouble;
}

inline bool receives(message::Carrier& carrier, message::Bytes frame) {
  std::array<message::Bytes, message::kBurstFrames> burst;
  return std::ranges::any_of(std::span(burst).first(carrier.receive(burst)),
                             [&](message::Bytes each) { return std::ranges::equal(each, frame); });
}

// No two are equal.
inline std::vector<std::byte> new_frame(size_t bytes) {
  static size_t count = 0;
  std::vector<std::byte> frame(bytes);
  ++count;
  for (size_t i = 0; i < bytes; ++i) frame[i] = static_cast<std::byte>(count + i % 251);
  return frame;
}

}  // namespace caisson::transport::dpdk
