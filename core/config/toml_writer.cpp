// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/toml_writer.hpp"

#include "core/config/config.hpp"
#include "core/config/duration.hpp"

namespace caisson::engine {

// A TOML basic string.
std::string toml_string(std::string_view text) {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (byte < 0x20 || byte == 0x7f) {
      out += "\\u00";
      out += kDigits[byte >> 4];
      out += kDigits[byte & 15];
    } else {
      out += c;
    }
  }
  return out + '"';
}

std::string toml_bytes(uint64_t bytes) {
  return bytes % kKiB == 0 && bytes != 0 ? toml_string(bytes_text(bytes)) : std::to_string(bytes);
}

void write_text(std::ostream& out, std::string_view key, const std::string& value) {
  if (!value.empty()) out << key << " = " << toml_string(value) << "\n";
}

void write_words(std::ostream& out, std::string_view key, const std::vector<std::string>& words) {
  if (words.empty()) return;
  out << key << " = [";
  for (const std::string& word : words)
    out << toml_string(word) << (&word == &words.back() ? "]\n" : ", ");
}

void write_verbs(std::ostream& out, const VerbsOptions& verbs) {
  out << "\n[verbs]\n";
  write_text(out, "address", verbs.address);
  write_text(out, "device", verbs.device);
  if (!verbs.device.empty()) out << "port = " << verbs.port << "\n";
  if (verbs.gid_index >= 0) out << "gid_index = " << verbs.gid_index << "\n";
  if (verbs.traffic_class != 0) {
    out << "traffic_class = " << verbs.traffic_class << "\n";
  }
  if (verbs.service_level != 0) out << "service_level = " << verbs.service_level << "\n";
  if (verbs.pkey != 0) out << "pkey = 0x" << std::hex << verbs.pkey << std::dec << "\n";
  if (verbs.post_singly) out << "post_singly = true\n";
  if (verbs.relaxed_ordering) out << "relaxed_ordering = true\n";
  if (verbs.past_caches) out << "past_caches = true\n";
  if (verbs.persists_by != RemotePersistence::automatic) {
    out << "persists_by = " << toml_string(name(verbs.persists_by)) << "\n";
  }
}

void write_tls(std::ostream& out, const TlsOptions& tls) {
  out << "\n[tls]\nenabled = " << (tls.enabled ? "true" : "false") << "\n";
  write_text(out, "ca", tls.ca_file);
  write_text(out, "certificate", tls.certificate_file);
  write_text(out, "key", tls.key_file);
}

void write_history(std::ostream& out, const LogOptions& log) {
  write_text(out, "archive", log.archive);
  if (log.archive_segment_bytes != LogOptions().archive_segment_bytes)
    out << "archive_segment_bytes = " << toml_bytes(log.archive_segment_bytes) << "\n";
  if (log.retention_bytes != 0)
    out << "retention_bytes = " << toml_bytes(log.retention_bytes) << "\n";
  if (log.retention_age_ms != 0)
    write_text(out, "retention_age", duration_text(log.retention_age_ms));
}

void write_metrics(std::ostream& out, const MetricsOptions& metrics) {
  if (metrics.port != 0) {
    out << "\n[metrics]\n";
    write_text(out, "listen_host", metrics.listen_host);
    out << "port = " << metrics.port << "\n";
  }
}

}  // namespace caisson::engine
