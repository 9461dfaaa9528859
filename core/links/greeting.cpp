// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/greeting.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "base/plain_text.hpp"
#include "base/text.hpp"
#include "core/control/wire_code.hpp"
#include "core/links/greeting.pb.h"

namespace caisson::links {
namespace {

constexpr uint32_t kGreetingMagic = 0x53494143;  // "CAIS"
constexpr size_t kMessageTextBytesMax = 1000;
// The settings of 256 logs with the longest names take about a quarter of this.
constexpr size_t kSettingsBytesMax = size_t{1} << 20;

tl::unexpected<Error> refuse(std::string_view what) {
  return fail(Code::invalid, "the other side does not greet like caisson: " + std::string(what));
}

template <class T>
bool parse(std::span<const std::byte> bytes, T& out, size_t bytes_max = kGreetingBytesMax) {
  return bytes.size() <= bytes_max &&
         out.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) &&
         out.magic() == kGreetingMagic;
}

// Names and messages of the protocol are ASCII, so other bytes are not shown either.
std::string plain_ascii(const std::string& text, size_t bytes_max = kMessageTextBytesMax) {
  std::string kept = plain_text(text, bytes_max);
  std::ranges::replace_if(
      kept, [](unsigned char c) { return c > 0x7f; }, '?');
  return kept;
}

std::string versions(uint32_t min, uint32_t max) {
  return min == max ? std::to_string(max) : formatted("{} to {}", min, max);
}

}  // namespace

std::string encode(const Greeting& greeting) {
  pb::Greeting out;
  out.set_magic(kGreetingMagic);
  out.set_version_min(greeting.version_min);
  out.set_version_max(greeting.version_max);
  out.set_identity(to_uri(greeting.self));
  out.set_expected_node(greeting.expected_node.value);
  out.set_process(greeting.process);
  out.set_brief(greeting.brief);
  out.set_catalogue_version(greeting.catalogue_version);
  out.set_format_level(greeting.formats.level);
  out.set_reads_level(greeting.formats.reads);
  if (greeting.socket) {
    out.mutable_socket()->set_from(greeting.socket->here);
    out.mutable_socket()->set_to(greeting.socket->there);
  }
  return out.SerializeAsString();
}

std::string encode(const Welcome& welcome) {
  pb::Welcome out;
  out.set_magic(kGreetingMagic);
  out.set_version(welcome.version);
  out.set_code(control::code_to_wire(welcome.code));
  out.set_message(welcome.message.substr(0, kMessageTextBytesMax));
  out.set_identity(to_uri(welcome.self));
  out.set_no_clients(welcome.no_clients);
  out.set_process(welcome.process);
  out.set_fresh(welcome.fresh);
  out.set_format_level(welcome.formats.level);
  out.set_reads_level(welcome.formats.reads);
  return out.SerializeAsString();
}

std::string encode(const Settings& settings) {
  pb::Settings out;
  out.set_magic(kGreetingMagic);
  for (const auto& [key, setting] : settings) {
    pb::Setting& one = *out.add_settings();
    one.set_key(key);
    one.set_value(setting.value);
    one.set_binding(setting.binding);
  }
  return out.SerializeAsString();
}

Result<Settings> decode_settings(std::span<const std::byte> bytes) try {
  pb::Settings in;
  if (!parse(bytes, in, kSettingsBytesMax)) return refuse("no settings");
  Settings settings;
  for (const pb::Setting& one : in.settings()) {
    settings[one.key()] = {plain_ascii(one.value(), kSettingsBytesMax), one.binding()};
  }
  return settings;
} catch (const std::exception&) {
  return refuse("out of memory");
}

Result<Greeting> decode_greeting(std::span<const std::byte> bytes) try {
  pb::Greeting in;
  if (!parse(bytes, in)) return refuse("no greeting");
  if (in.version_min() > in.version_max() || in.version_min() == 0) return refuse("bad versions");
  if (in.expected_node() > kReplicaIdMax) return refuse("expected_node is no replica id");
  const auto identity = parse_identity(in.identity());
  if (!identity) return refuse("bad identity");
  const SocketEnds ends{in.socket().from(), in.socket().to()};
  if (in.has_socket() &&
      (identity->role != PeerRole::node || std::max(ends.here, ends.there) > kSocketEndMax))
    return refuse("bad ends of a socket");
  return Greeting{in.version_min(),
                  in.version_max(),
                  *identity,
                  ReplicaId{static_cast<uint8_t>(in.expected_node())},
                  in.has_socket() ? std::optional(ends) : std::nullopt,
                  in.process(),
                  in.brief(),
                  in.catalogue_version(),
                  log::Formats::from_wire(in.format_level(), in.reads_level())};
} catch (const std::exception&) {
  return refuse("out of memory");
}

Result<Welcome> decode_welcome(std::span<const std::byte> bytes) try {
  pb::Welcome in;
  if (!parse(bytes, in)) return refuse("no welcome");
  const auto code = control::code_from_wire(in.code());
  const auto identity = parse_identity(in.identity());
  if (!code || !identity || identity->role == PeerRole::client) return refuse("bad welcome");
  return Welcome{*code,
                 in.version(),
                 *identity,
                 plain_ascii(in.message()),
                 *code != Code::ok && in.no_clients(),
                 in.process(),
                 in.fresh(),
                 log::Formats::from_wire(in.format_level(), in.reads_level())};
} catch (const std::exception&) {
  return refuse("out of memory");
}

namespace {

// A node may do everything that a client may, and more. So its certificate also admits a command
// that runs beside it (R41). Such a command greets as a client, and never takes the node's place on
// a link. The certificate of a mirror admits such a command at mirrors only.
bool is_command_of_node(const Greeting& greeting, const Identity& certificate, const Identity& self,
                        transport::ReplicaSet peers) {
  if (certificate.role == PeerRole::client || greeting.self != Identity::of_command_at(certificate))
    return false;
  if (self.role == PeerRole::mirror) return true;
  return certificate.role == PeerRole::node &&
         (certificate.node == self.node || peers.has(certificate.node));
}

}  // namespace

Result<void> expect_formats_to_fit(const Identity& self, const log::Formats& own,
                                   const Identity& other, const log::Formats& others) {
  if (self.role != PeerRole::node || other.role != PeerRole::node) return {};
  return log::expect_to_read(describe(other), others.reads, own.level).and_then([&] {
    return log::expect_to_read(describe(self), own.reads, others.level);
  });
}

std::string why_too_old(const Identity& old) {
  const char* const own_cure = old.role == PeerRole::client   ? ": upgrade this client"
                               : old.role == PeerRole::mirror ? ": upgrade this mirror"
                                                              : "";
  return formatted(
      "{} runs a release before 0.2.0, which does not work with 0.3.0 or later{}. Upgrade a "
      "cluster of 0.1 one node at a time through 0.2.0, or with all nodes stopped",
      describe(old), own_cure);
}

Welcome judge(const Greeting& greeting, const std::optional<Identity>& certificate,
              const Identity& self, transport::ReplicaSet peers, uint64_t catalogue_version,
              const log::Formats& formats) {
  const auto refused = [&self](Code code, std::string message) {
    return Welcome{code, kLinkVersion, self, std::move(message)};
  };
  const std::string who = describe(greeting.self);
  if (greeting.version_max < kLinkVersionMin)
    return refused(Code::wrong_version, why_too_old(greeting.self));
  if (greeting.version_min > kLinkVersion) {
    return refused(Code::wrong_version, describe(self) + " speaks protocol version " +
                                            versions(kLinkVersionMin, kLinkVersion) + ", " + who +
                                            " speaks " +
                                            versions(greeting.version_min, greeting.version_max) +
                                            ": upgrade the older one");
  }
  if (greeting.self.cluster != self.cluster) {
    return refused(Code::wrong_cluster,
                   who + " is of cluster " + config::to_hex(greeting.self.cluster) + ", " +
                       describe(self) + " is of cluster " + config::to_hex(self.cluster) +
                       ": check cluster.uuid and the "
                       "address");
  }
  if (certificate && *certificate != greeting.self &&
      !is_command_of_node(greeting, *certificate, self, peers)) {
    return refused(Code::denied, who + " shows the certificate of " + describe(*certificate) +
                                     ": give it its own, made by `caisson cert make`");
  }
  if (greeting.expected_node.value != 0 && greeting.expected_node != self.node) {
    return refused(Code::wrong_cluster, formatted("this is {}, not node {}: check the address",
                                                  describe(self), greeting.expected_node));
  }
  if (greeting.self.role == PeerRole::mirror && greeting.self == self) {
    return refused(Code::invalid, who +
                                      " is its own source, or two mirrors have one name: "
                                      "correct mirror.sources, or give each its own certificate");
  }
  if (auto fit = expect_formats_to_fit(self, formats, greeting.self, greeting.formats); !fit)
    return refused(fit.error().code, fit.error().message);
  // The caller may have been added while this node was away. It will send its catalogue.
  const bool knows_more = self.role == PeerRole::node && !greeting.socket &&
                          greeting.catalogue_version > catalogue_version;
  if (greeting.self.role == PeerRole::node &&
      (greeting.self.node == self.node || !(peers.has(greeting.self.node) || knows_more))) {
    return refused(Code::denied, who + " is no peer of " + describe(self) +
                                     ": list it as [[peer]] in its configuration");
  }
  return Welcome{.code = Code::ok,
                 .version = std::min(kLinkVersion, greeting.version_max),
                 .self = self,
                 .message = {},
                 .formats = formats};
}

}  // namespace caisson::links
