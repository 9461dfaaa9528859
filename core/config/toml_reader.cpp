// SPDX-License-Identifier: BSD-3-Clause
#include "core/config/toml_reader.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdio>
#include <exception>
#include <sstream>
#include <stdexcept>

#include "base/plain_text.hpp"
#include "base/text.hpp"
#include "core/config/size.hpp"
#include "core/config/utf8.hpp"

namespace caisson::config {

namespace {

constexpr size_t kSentenceMax = 2'000;

bool begins_key(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '_' || c == '"' ||
         c == '\'' || c == ']';
}

// "[[|log]]": opens a table but names none.
bool opens_nameless_table(std::string_view line) {
  const auto visible = [](char c) { return c > ' ' && c < 0x7f; };
  const auto first = std::find_if(line.begin(), line.end(), visible);
  if (first == line.end() || *first != '[') return false;
  line.remove_prefix(static_cast<size_t>(first - line.begin()) + 1);
  const auto skip_blanks = [&line] {
    line.remove_prefix(std::min(line.size(), line.find_first_not_of(" \t")));
  };
  skip_blanks();
  if (line.starts_with('[')) line.remove_prefix(1);
  skip_blanks();
  return line.empty() || !begins_key(line.front());
}

// toml++ 3.3 looks up characters beyond ASCII in a table with holes, and for some of them (U+00E9,
// U+FCFF) its behaviour is undefined. set_aside() therefore raises such characters by this value,
// beyond the end of that table, before the text is parsed. put_back() restores them in texts and
// messages.
constexpr char32_t kAside = 0x100000;

// Applies `change` to every character of valid UTF-8.
template <class Change>
std::string changed(std::string_view text, Change change) {
  std::string out;
  while (!text.empty()) {
    const Character next = first_character(text);
    append_utf8(out, change(next.code));
    text.remove_prefix(next.bytes);
  }
  return out;
}

std::string set_aside(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  return changed(
      text, [](char32_t code) { return code >= 0x80 && code < 0x10000 ? code + kAside : code; });
}

std::string put_back(std::string_view text) {
  if (!is_utf8(text)) return std::string(text);
  return changed(text, [](char32_t code) { return code >= kAside + 0x80 ? code - kAside : code; });
}

void put_back(toml::node& node) {
  if (toml::value<std::string>* const text = node.as_string()) {
    text->get() = put_back(text->get());
  } else if (toml::array* const array = node.as_array()) {
    for (toml::node& each : *array) put_back(each);
  } else if (toml::table* const table = node.as_table()) {
    for (auto&& [key, value] : *table) put_back(value);
  }
}

// True for a line that is not UTF-8, or that has characters from the range which set_aside() uses.
bool is_beyond_text(std::string_view line) {
  while (!line.empty()) {
    const Character next = first_character(line);
    if (next.bytes == 0 || next.code >= kAside || line.starts_with("\\U0010")) return true;
    line.remove_prefix(next.bytes);
  }
  return false;
}

struct BrokenLine {
  size_t number = 0;
  const char* why = "";
};

// Finds a line that must not be given to toml++ 3.3. That library reports every other malformed
// line itself.
std::optional<BrokenLine> line_toml_cannot_read(std::string_view text) {
  for (size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (is_beyond_text(line)) {
      return BrokenLine{number, "not UTF-8, or a character for private use beyond U+100000"};
    }
    if (opens_nameless_table(line)) {
      return BrokenLine{number,
                        "not valid TOML: names of tables are made of A-Z a-z 0-9 - _, anything "
                        "else is quoted"};
    }
  }
  return std::nullopt;
}

// Characters that look like a blank, take no room, or turn the line around. Text that was copied
// from a page or a word processor is full of them.
bool is_invisible(char32_t code) {
  return code == 0xa0 || code == 0xad || code == 0x61c || code == 0x180e || code == 0x3000 ||
         code == 0xfeff || (code >= 0x80 && code < 0xa0) || (code >= 0x2000 && code <= 0x200f) ||
         (code >= 0x2028 && code <= 0x202f) || (code >= 0x205f && code <= 0x206f);
}

std::string name_of(char32_t code) {
  char name[16];
  std::snprintf(name, sizeof name, "<U+%04X>", static_cast<unsigned>(code));
  return name;
}

// Names an invisible character in a line that looks right, but on which the parser fails. Empty:
// there is none.
std::string invisible_in_line(std::string_view text, size_t number) {
  for (size_t at = 1; at < number && !text.empty(); ++at) {
    text.remove_prefix(std::min(text.size(), text.find('\n') + 1));
  }
  for (std::string_view line = text.substr(0, text.find('\n')); !line.empty();) {
    const Character next = first_character(line);
    if (next.bytes == 0) break;
    if (is_invisible(next.code)) {
      return " (the line holds " + name_of(next.code) + ", which is invisible: type it anew)";
    }
    line.remove_prefix(next.bytes);
  }
  return "";
}

std::string with_invisible_named(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const Character next = first_character(text);
    if (next.bytes == 0) return out.append(text);
    if (is_invisible(next.code)) {
      out += name_of(next.code);
    } else {
      out += text.substr(0, next.bytes);
    }
    text.remove_prefix(next.bytes);
  }
  return out;
}

// Text of a file goes to a terminal, so it is put on one line, with everything in it visible.
std::string one_line(std::string text) {
  text = plain_text(with_invisible_named(put_back(text)));
  return text.size() <= kSentenceMax ? text : text.substr(0, kSentenceMax) + "…";
}

std::string hint(std::string_view manual) {
  return "; see " + std::string(manual) + " for an example";
}

}  // namespace

void refuse_broken_toml() {
  throw std::runtime_error("not valid TOML, in a key or a table's name");
}

std::string found_text(const toml::node& node) {
  if (node.is_table()) return "a table";
  if (node.is_array()) return "an array";
  std::string text;
  if (const auto* string = node.as_string()) {
    text = '"' + string->get() + '"';
  } else {
    // toml's own formatter is not used, because its result is undefined for some numbers.
    std::ostringstream out;
    out << std::boolalpha;
    node.visit([&out](const auto& value) {
      if constexpr (toml::is_value<decltype(value)>) out << value.get();
    });
    text = out.str();
    if (node.is_floating_point() && text.find_first_not_of("-0123456789") == std::string::npos) {
      text += ".0";
    }
  }
  text = one_line(std::move(text));
  return text.size() <= 100 ? text : text.substr(0, 97) + "…";
}

void Findings::refuse(const std::string& key, const std::string& sentence, Code code) {
  if (error_) return;
  error_ =
      Error{code, formatted("{}:{}: {}", source_, line_of(key), one_line(key + ": " + sentence))};
}

void Findings::refuse_missing(const std::string& key, const std::string& sentence) {
  if (error_) return;
  refuse(key, sentence);
  only_missing_ = true;
}

void Findings::refuse_unknown(const std::string& key, const std::string& sentence) {
  if (std::exchange(only_missing_, false)) error_.reset();
  refuse(key, sentence);
}

void Table::finish() {
  const auto small = [](std::string_view text) {
    std::string out(text);
    for (char& c : out) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return out;
  };
  for (const auto& [found, node] : table_) {
    const std::string_view found_name = found.str();
    if (std::ranges::contains(known_, found_name)) continue;
    std::string allowed;
    for (const std::string_view name : known_) {
      if (small(found_name) == name) {
        allowed = name;
        break;
      }
      allowed += (allowed.empty() ? "one of " : ", ") + std::string(name);
    }
    findings_.place(key(found_name), found.source());
    findings_.refuse_unknown(key(found_name), "is no known key: remove it, or use " + allowed);
  }
}

void Table::words(std::string_view name, std::vector<std::string>& to, const std::string& such_as) {
  const toml::node* const node = find(name);
  if (node == nullptr) return;
  const toml::array* const list = node->as_array();
  std::vector<std::string> read;
  for (size_t i = 0; list != nullptr && i < list->size(); ++i) {
    if (const auto word = list->get(i)->value_exact<std::string>()) read.push_back(*word);
  }
  if (list == nullptr || read.size() != list->size() || read.empty()) {
    findings_.refuse(key(name), found_text(*node) + " is no list of words: use " + such_as);
    return;
  }
  to = std::move(read);
}

bool Table::path(std::string_view name, std::string& out) {
  std::string value;
  if (!text(name, value) || !resolve(name, value)) return false;
  out = value;
  return true;
}

// "~" and "$HOME" mean something to a shell only. If such a path exists, it is accepted, because
// earlier versions made directories of such names.
bool Table::resolve(std::string_view name, std::string& value) {
  if (value.empty() || value.contains('\0')) {
    findings_.refuse(key(name), "is no path: write at least one character, and none that is zero");
    return false;
  }
  const std::filesystem::path given(value);
  const auto path =
      (given.is_absolute() || findings_.base().empty() ? given : findings_.base() / given)
          .lexically_normal();
  std::error_code ignored;
  const bool variable = value.contains("$");
  if ((value.front() == '~' || variable) && !std::filesystem::exists(path, ignored)) {
    findings_.refuse(key(name), '"' + value +
                                    "\" is not allowed: " + (variable ? "variables are" : "~ is") +
                                    " replaced by shells, not here: write the path itself");
    return false;
  }
  value = path.string();
  return true;
}

bool Table::bytes(std::string_view name, uint64_t& out) {
  const toml::node* node = find(name);
  if (node == nullptr) return false;
  std::optional<uint64_t> value;
  if (const auto whole = node->value_exact<int64_t>(); whole && *whole >= 0) {
    value = static_cast<uint64_t>(*whole);
  } else if (const auto text = node->value_exact<std::string_view>()) {
    value = size_bytes_of(*text);
  }
  if (!value) {
    findings_.refuse(key(name),
                     found_text(*node) +
                         " is no size: use a number of bytes, or a number with B, KiB, MiB, GiB or "
                         "TiB, for example \"256 MiB\"");
    return false;
  }
  out = *value;
  return true;
}

Result<void> read_toml(std::string_view text, std::string_view source,
                       const std::filesystem::path& base, std::string_view manual,
                       const std::function<void(Table& root)>& read) try {
  if (text.size() > kConfigBytesMax) {
    return fail(Code::too_large,
                std::string(source) + ": longer than 1 MiB: is it the right file?");
  }
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) {
    return fail(Code::invalid, std::string(source) + ":1: the file is in UTF-16: save it as UTF-8");
  }
  if (const auto line = line_toml_cannot_read(text)) {
    return fail(Code::invalid,
                formatted("{}:{}: {}{}", source, line->number, line->why, hint(manual)));
  }
  toml::table document = toml::parse(set_aside(text), source);
  put_back(document);
  Findings findings(source, base);
  Table root(document, "", findings);
  read(root);
  if (findings.failed()) return tl::unexpected(findings.take());
  return {};
} catch (const toml::parse_error& error) {
  return fail(Code::invalid,
              formatted("{}:{}: not valid TOML: {}{}{}", source, error.source().begin.line,
                        one_line(std::string(error.description())),
                        invisible_in_line(text, error.source().begin.line), hint(manual)));
} catch (const std::exception& error) {
  return fail(Code::invalid, std::string(source) + ": " + one_line(error.what()) + hint(manual));
}

}  // namespace caisson::config
