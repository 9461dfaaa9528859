// SPDX-License-Identifier: BSD-3-Clause
// A row of the tables in keys.cpp, and the kinds of values. Each kind says how its values are read,
// checked, written and described.
#pragma once

#include <ostream>

#include "core/config/address.hpp"
#include "core/config/toml_reader.hpp"
#include "core/config/toml_writer.hpp"

namespace caisson::config::keys {

// Refers to one field, and describes the value that the field had when the row was made. Only the
// manual uses `allowed`, `meaning` and `default_text`, which are Markdown.
struct Key {
  std::string_view name;
  std::string allowed;
  std::function<void(Table&)> read;
  std::string toml;     // empty: there is nothing to write
  std::string fault{};  // empty: the value is allowed
  std::string_view cure_if_missing{};
  bool writes_default = false;
  std::string_view meaning{};
  std::string default_text{};  // empty: the default is the field's initial value

  Key required(std::string_view cure) && {
    cure_if_missing = cure;
    return std::move(*this).always();
  }
  // Other keys are left out at their default, because an earlier release refuses unknown keys.
  Key always(bool wanted = true) && {
    writes_default = wanted;
    return std::move(*this);
  }

  Key means(std::string_view sentences) && {
    meaning = sentences;
    return std::move(*this);
  }
  // The next three only describe. config_rules.cpp and the users of the field enforce the text.
  Key allows(std::string values) && {
    allowed = std::move(values);
    return std::move(*this);
  }
  Key narrowed(std::string_view condition) && {
    allowed.append(", ").append(condition);
    return std::move(*this);
  }
  Key by_default(std::string value) && {
    default_text = std::move(value);
    return std::move(*this);
  }
};

using Rows = std::vector<Key>;

inline Key flag(std::string_view key, bool& field) {
  return {key, "`true`, `false`", [key, &field](Table& table) { table.flag(key, field); },
          field ? "true" : "false"};
}

inline Key text(std::string_view key, std::string& field) {
  return {key, "text", [key, &field](Table& table) { table.text(key, field); },
          field.empty() ? "" : toml_string(field)};
}

inline Key path(std::string_view key, std::string& field) {
  return {key, "path", [key, &field](Table& table) { table.path(key, field); },
          text(key, field).toml};
}

inline Key host(std::string_view key, std::string& field) {
  const auto read = [key, &field](Table& table) {
    if (table.text(key, field)) field = plain_host(field);
  };
  return {key, "host name or IP address", read, text(key, field).toml};
}

inline Key words(std::string_view key, std::vector<std::string>& field, const char* such_as) {
  return {key, formatted("list, such as `{}`", such_as),
          [=, &field](Table& table) { table.words(key, field, such_as); }, toml_words(field)};
}

inline Key paths(std::string_view key, std::vector<std::string>& field, const char* such_as) {
  const auto read = [=, &field](Table& table) {
    table.words(key, field, such_as);
    for (std::string& each : field) table.resolve(key, each);
  };
  return {key, formatted("list of paths, such as `{}`", such_as), read, toml_words(field)};
}

template <class T>
Key number(std::string_view key, T& field, uint64_t least, uint64_t most,
           std::string_view verdict = "is not allowed", std::string_view hint = "") {
  const bool good = std::cmp_greater_equal(field, least) && std::cmp_less_equal(field, most);
  return {key, formatted("{} to {}", least, most),
          [=, &field](Table& table) { table.number(key, field, least, most); },
          std::to_string(field),
          good ? "" : formatted("{} {}: use {} to {}{}", +field, verdict, least, most, hint)};
}

inline std::string size_range(uint64_t least, uint64_t most) {
  return formatted("size, {} to {}", bytes_text(least), bytes_text(most));
}

template <class T>
Key bytes(std::string_view key, T& field, uint64_t least = 0, uint64_t most = UINT64_MAX) {
  const auto read = [key, &field](Table& table) {
    if (uint64_t value = 0; table.bytes(key, value))
      field = static_cast<T>(std::min<uint64_t>(value, std::numeric_limits<T>::max()));
  };
  const std::string allowed = most == UINT64_MAX ? "size" : size_range(least, most);
  if (field >= least && field <= most) return {key, allowed, read, toml_bytes(field)};
  return {key, allowed, read, toml_bytes(field),
          formatted("{} is not allowed: use {} to {}", bytes_text(field), bytes_text(least),
                    bytes_text(most))};
}

// A program may have set the enumeration to any number.
template <class T, class... More>
Key choice(std::string_view key, T& field, T first, More... more) {
  const auto read = [=, &field](Table& table) { table.choice(key, field, {first, more...}); };
  const std::string allowed =
      (formatted("`\"{}\"`", name(first)) + ... + formatted(", `\"{}\"`", name(more)));
  if (((field == first) || ... || (field == more)))
    return {key, allowed, read, toml_string(name(field))};
  const std::string value = std::to_string(static_cast<int>(field));
  return {key, allowed, read, value,
          value + " is not allowed: use one of " +
              (toml_string(name(first)) + ... + (", " + toml_string(name(more))))};
}

inline void read(Table& table, const Rows& rows) {
  for (const Key& key : rows) {
    key.read(table);
    if (!key.cure_if_missing.empty() && !table.has(key.name))
      table.missing(key.name, key.cure_if_missing);
  }
}

// A default may lie outside of the range, as a 0 that stands for "none" does.
template <class Options>
std::optional<Violation> check(const std::string& prefix, Rows (*rows_of)(Options&),
                               const Options& options) {
  Options given = options, defaults;
  const Rows rows = rows_of(given), usual = rows_of(defaults);
  for (size_t i = 0; i < rows.size(); ++i) {
    const Key& key = rows[i];
    if (!key.fault.empty() && (!key.cure_if_missing.empty() || key.toml != usual[i].toml))
      return Violation{prefix + std::string(key.name), key.fault};
  }
  return std::nullopt;
}

template <class Options>
void write(std::ostream& out, std::string_view heading, Rows (*rows_of)(Options&),
           const Options& options) {
  Options given = options, defaults;
  const Rows rows = rows_of(given), usual = rows_of(defaults);
  out << '\n' << heading << '\n';
  for (size_t i = 0; i < rows.size(); ++i) {
    const Key& key = rows[i];
    if (!key.toml.empty() && (key.writes_default || key.toml != usual[i].toml))
      out << key.name << " = " << key.toml << '\n';
  }
}

Rows of_cluster(EngineOptions& node);
Rows of_node(EngineOptions& node);
Rows of_verbs(VerbsOptions& verbs);
Rows of_dpdk(DpdkOptions& dpdk);
Rows of_peer(PeerOptions& peer);
Rows of_tls(TlsOptions& tls);
Rows of_log(LogOptions& log);
Rows of_mirrored_log(LogOptions& log);
Rows of_poller(EngineOptions& node);
Rows of_server(ServerOptions& server);
Rows of_metrics(MetricsOptions& metrics);
Rows of_failure_detection(EngineOptions& node);
Rows of_logging(EngineOptions& node);

}  // namespace caisson::config::keys
