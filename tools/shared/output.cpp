// SPDX-License-Identifier: BSD-3-Clause
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cstdio>

#include "core/config/size.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

std::string scaled(double value, double base, std::initializer_list<const char*> units) {
  auto unit = units.begin();
  while (value >= base && unit + 1 != units.end()) {
    value /= base;
    ++unit;
  }
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(),
                value < 10    ? "%.2f%s"
                : value < 100 ? "%.1f%s"
                              : "%.0f%s",
                value, *unit);
  return text.data();
}

constexpr auto kProgressPeriod = std::chrono::milliseconds(200);

int lost_output = 0;  // the first errno of a failed write to standard output

// Finds out why a write to standard output failed if its errno is not known any more.
int why_it_failed() {
  pollfd output{STDOUT_FILENO, POLLOUT, 0};
  return poll(&output, 1, 0) == 1 && (output.revents & POLLERR) != 0 ? EPIPE : EIO;
}

}  // namespace

void print_text(std::string_view text) {
  errno = 0;
  if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size() && lost_output == 0) {
    lost_output = errno;
  }
}

void print_json(const Json& object) {
  print_text(object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n");
  (void)finish_output();
}

Result<void> finish_output() {
  errno = 0;
  if ((std::fflush(stdout) != 0 || std::ferror(stdout) != 0) && lost_output == 0) {
    lost_output = errno == 0 ? why_it_failed() : errno;
  }
  if (lost_output == 0) return {};
  if (lost_output == EPIPE) return fail(Code::closed, "the reader of standard output has ended");
  return tl::unexpected(system_error("standard output cannot be written", lost_output));
}

Json error_object(const Error& error) {
  return Json{{"ok", false},
              {"error", {{"code", name(error.code)}, {"message", error.message}}},
              {"exit_code", static_cast<int>(exit_of(error.code))}};
}

Exit report(const Error& error, bool json) {
  if (json) print_json(error_object(error));
  std::fprintf(stderr, "caisson: %s\n", error.message.c_str());
  return exit_of(error.code);
}

Exit report_usage(const std::string& message, bool json) {
  if (json) {
    print_json({{"ok", false},
                {"error", {{"code", "usage"}, {"message", message}}},
                {"exit_code", static_cast<int>(Exit::usage)}});
  }
  std::fprintf(stderr, "caisson: %s\n", message.c_str());
  return Exit::usage;
}

std::string human_bytes(double bytes) {
  return scaled(bytes, 1024, {" B", " KiB", " MiB", " GiB", " TiB"});
}
std::string human_ns(double ns) { return scaled(ns, 1000, {" ns", " us", " ms", " s"}); }
std::string human_count(double count) { return scaled(count, 1000, {"", " k", " M", " G"}); }

Result<uint64_t> parse_bytes(std::string_view text) {
  if (const auto bytes = config::size_bytes_of(text)) return *bytes;
  return fail(
      Code::invalid,
      "'" + std::string(text) +
          "' is not a size: write bytes, or a number with KiB, MiB, GiB, TiB, KB, MB or GB");
}

CLI::Option* add_bytes(CLI::App* command, const std::string& name, uint64_t& bytes,
                       const std::string& description) {
  return command
      ->add_option_function<std::string>(
          name,
          [&bytes, name](const std::string& text) {
            const auto parsed = parse_bytes(text);
            if (!parsed) throw CLI::ValidationError(name, parsed.error().message);
            bytes = *parsed;
          },
          description)
      ->type_name("BYTES");
}

Progress::Progress(bool quiet) : enabled_(!quiet && isatty(STDERR_FILENO) == 1) {}

Progress::~Progress() { clear(); }

bool Progress::due() {
  if (!enabled_) return false;
  const auto now = std::chrono::steady_clock::now();
  if (now < next_) return false;
  next_ = now + kProgressPeriod;
  return true;
}

void Progress::show(const std::string& line) {
  if (!enabled_) return;
  std::fprintf(stderr, "\r\033[K%s", line.c_str());
  std::fflush(stderr);
  shown_ = true;
}

void Progress::clear() {
  if (!shown_) return;
  std::fputs("\r\033[K", stderr);
  std::fflush(stderr);
  shown_ = false;
}

}  // namespace caisson::tools
