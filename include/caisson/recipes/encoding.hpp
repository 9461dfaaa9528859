// SPDX-License-Identifier: BSD-3-Clause
// Turns values into bytes and back, for commands, answers and snapshots. docs/internals/format.md
// has the layout.
//
//   struct Order {
//     std::string item;
//     int64_t count = 0;
//     auto fields() { return std::tie(item, count); }
//   };
//   const std::string bytes = encode(order, customer);
//   const bool whole = decode(bytes, order, customer);
//
// A value is an integer, a bool, an enum, a position, a term or a token, a string, an optional, a
// pair, a vector, deque, list, set or map of values, or a struct whose fields() ties its members.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

#include "caisson/types.hpp"

namespace caisson::recipes {

inline std::span<const std::byte> as_bytes(std::string_view text) {
  return std::as_bytes(std::span(text));
}
inline std::string_view as_text(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

// Appends values to a string.
class Encoder {
 public:
  explicit Encoder(std::string& out) : out_(out) {}
  template <class... Values>
  void operator()(const Values&... values) {
    (put(values), ...);
  }

 private:
  void number(uint64_t value) {
    for (; value >= 0x80; value >>= 7) out_.push_back(static_cast<char>(value | 0x80));
    out_.push_back(static_cast<char>(value));
  }
  template <class T>
  void put(const T& value) {
    if constexpr (std::is_convertible_v<const T&, std::string_view>) {
      const std::string_view text = value;
      number(text.size());
      out_.append(text);
    } else if constexpr (std::is_enum_v<T> || std::is_unsigned_v<T>) {
      number(static_cast<uint64_t>(value));
    } else if constexpr (std::is_integral_v<T>) {
      const auto bits = static_cast<uint64_t>(value);
      number(value < 0 ? ~(bits << 1) : bits << 1);
    } else if constexpr (std::is_same_v<T, Position> || std::is_same_v<T, Term>) {
      number(value.value);
    } else if constexpr (std::is_same_v<T, Token>) {
      (*this)(value.term, value.position);
    } else if constexpr (requires { value.has_value(); }) {
      put(value.has_value());
      if (value) put(*value);
    } else if constexpr (requires { value.second; }) {
      (*this)(value.first, value.second);
    } else if constexpr (requires { value.begin(); }) {
      number(value.size());
      for (const auto& each : value) put(each);
    } else {
      std::apply(*this, const_cast<T&>(value).fields());
    }
  }

  std::string& out_;
};

// Takes values from the front of any bytes. A decoded std::string_view points into these bytes.
class Decoder {
 public:
  explicit Decoder(std::string_view bytes) : rest_(bytes) {}
  // False: the bytes end too early, or a number does not fit. The values are then unspecified.
  template <class... Values>
  [[nodiscard]] bool operator()(Values&... values) {
    return (take(values) && ...);
  }
  std::string_view rest() const { return rest_; }

 private:
  bool number(uint64_t& value) {
    value = 0;
    for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<uint8_t>(rest_.front());
      rest_.remove_prefix(1);
      value |= uint64_t{byte & 0x7fu} << shift;
      if (byte < 0x80) return shift < 63 || byte <= 1;
    }
    return false;
  }
  template <class T>
  bool take(T& value) {
    uint64_t bits = 0;
    if constexpr (std::is_convertible_v<const T&, std::string_view>) {
      if (!number(bits) || bits > rest_.size()) return false;
      value = rest_.substr(0, bits);
      rest_.remove_prefix(bits);
      return true;
    } else if constexpr (std::is_enum_v<T> || std::is_unsigned_v<T>) {
      if (!number(bits)) return false;
      value = static_cast<T>(bits);
      return static_cast<uint64_t>(value) == bits;
    } else if constexpr (std::is_integral_v<T>) {
      if (!number(bits)) return false;
      const auto wide = static_cast<int64_t>((bits & 1) != 0 ? ~(bits >> 1) : bits >> 1);
      value = static_cast<T>(wide);
      return value == wide;
    } else if constexpr (std::is_same_v<T, Position> || std::is_same_v<T, Term>) {
      return number(value.value);
    } else if constexpr (std::is_same_v<T, Token>) {
      return (*this)(value.term, value.position);
    } else if constexpr (requires { value.has_value(); }) {
      value.reset();
      return number(bits) && (bits == 0 || (bits == 1 && take(value.emplace())));
    } else if constexpr (requires { value.second; }) {
      return (*this)(value.first, value.second);
    } else if constexpr (requires { value.begin(); }) {
      return number(bits) && bits <= rest_.size() && take_elements(value, bits);
    } else {
      return std::apply([this](auto&... members) { return (*this)(members...); }, value.fields());
    }
  }
  template <class Container>
  bool take_elements(Container& container, uint64_t count) {
    container.clear();
    for (; count > 0; --count) {
      if constexpr (requires { typename Container::mapped_type; }) {
        typename Container::key_type key{};
        if (!take(key) || !take(container[std::move(key)])) return false;
      } else {
        typename Container::value_type element{};
        if (!take(element)) return false;
        container.insert(container.end(), std::move(element));
      }
    }
    return true;
  }

  std::string_view rest_;
};

template <class... Values>
std::string encode(const Values&... values) {
  std::string bytes;
  Encoder{bytes}(values...);
  return bytes;
}

// False: the bytes are not exactly these values.
template <class... Values>
[[nodiscard]] bool decode(std::string_view bytes, Values&... values) {
  Decoder decoder(bytes);
  return decoder(values...) && decoder.rest().empty();
}

}  // namespace caisson::recipes
