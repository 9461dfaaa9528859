// SPDX-License-Identifier: BSD-3-Clause
// The first frame in each direction of a control link. The Greeting names the caller, the node that
// it expects, and the versions that it speaks. The Welcome accepts or refuses it. TLS 1.3 lets the
// dialling side finish its handshake before its certificate has been checked. So a link counts as
// up only once the Welcome has come.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "caisson/types.hpp"
#include "core/links/identity.hpp"
#include "core/links/settings.hpp"
#include "core/links/socket_ends.hpp"
#include "core/log/format_level.hpp"
#include "transport/fabric.hpp"

namespace caisson::links {

inline constexpr uint32_t kLinkVersion = 4;     // newest spoken
inline constexpr uint32_t kLinkVersionMin = 4;  // oldest spoken: that of release 0.2.0 (R46)
inline constexpr size_t kGreetingBytesMax = 4096;

struct Greeting {
  uint32_t version_min = kLinkVersionMin;
  uint32_t version_max = kLinkVersion;
  Identity self;
  ReplicaId expected_node;  // 0: any
  // As the caller sees them. Empty: a control link, or the connection of a client.
  std::optional<SocketEnds> socket{};
  uint64_t process = 0;            // of a node: random, and new with each start; 0: not known
  bool brief = false;              // a command that asks a few questions
  uint64_t catalogue_version = 0;  // of a node; 0: it has no catalogue
  log::Formats formats{};          // of a node, with the highest level among its logs
};

struct Welcome {
  Code code = Code::ok;
  uint32_t version = kLinkVersion;
  Identity self;            // of the accepting node
  std::string message;      // if code is not ok
  bool no_clients = false;  // it refuses because it serves no clients
  uint64_t process = 0;     // as in the Greeting
  bool fresh = false;       // see LinksOptions::is_fresh
  log::Formats formats{};   // as in the Greeting
};

std::string encode(const Greeting& greeting);
std::string encode(const Welcome& welcome);
std::string encode(const Settings& settings);
// Code::invalid for all other bytes.
Result<Greeting> decode_greeting(std::span<const std::byte> bytes);
Result<Welcome> decode_welcome(std::span<const std::byte> bytes);
Result<Settings> decode_settings(std::span<const std::byte> bytes);

// How `self` answers a greeting. `certificate`: the identity that TLS has proven; none without TLS.
Welcome judge(const Greeting& greeting, const std::optional<Identity>& certificate,
              const Identity& self, transport::ReplicaSet peers, uint64_t catalogue_version = 0,
              const log::Formats& formats = {});

// wrong_version: both are nodes, and one of them cannot read the logs of the other (P28).
Result<void> expect_formats_to_fit(const Identity& self, const log::Formats& own,
                                   const Identity& other, const log::Formats& others);

// Says that `old` speaks only link versions below kLinkVersionMin, and names the ways out.
std::string why_too_old(const Identity& old);

}  // namespace caisson::links
