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
#include "transport/fabric.hpp"

namespace caisson::links {

// 2: several control messages in a frame (core/control/batch_format.hpp).
// 3: a node sends its settings first (settings.hpp), and may ask for a connection of its fabric.
//    Pieces of archives (core/archive/piece_format.hpp), and reports of health
//    (core/health/report_format.hpp). Spare connections of clients take no seat.
// 4: frames of the catalogue. A node tells the version of its catalogue, and whether it is fresh.
inline constexpr uint32_t kLinkVersion = 4;     // newest spoken
inline constexpr uint32_t kLinkVersionMin = 1;  // oldest spoken (R46)
inline constexpr uint32_t kLinkVersionBatches = 2;
inline constexpr uint32_t kLinkVersionSettings = 3;
inline constexpr uint32_t kLinkVersionArchives = 3;
inline constexpr uint32_t kLinkVersionReports = 3;
inline constexpr uint32_t kLinkVersionSpares = 3;
inline constexpr uint32_t kLinkVersionCatalogue = 4;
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
};

struct Welcome {
  Code code = Code::ok;
  uint32_t version = kLinkVersion;
  Identity self;            // of the accepting node
  std::string message;      // if code is not ok
  bool no_clients = false;  // it refuses because it serves no clients
  uint64_t process = 0;     // as in the Greeting
  bool fresh = false;       // see LinksOptions::is_fresh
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
              const Identity& self, transport::ReplicaSet peers, uint64_t catalogue_version = 0);

// wrong_version: this node has a catalogue, and `other` is a node that would ignore it.
Result<void> check_reads_catalogue(const Identity& other, uint32_t link_version,
                                   uint64_t catalogue_version);

}  // namespace caisson::links
