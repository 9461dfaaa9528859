// SPDX-License-Identifier: BSD-3-Clause
// A program that only connects. It appends three entries to the log "main", and reads them back.
//   client CLIENT.toml
#include <caisson/client.hpp>
#include <cstdio>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace {

int complain(const char* what, const std::string& why) {
  std::fprintf(stderr, "%s: %s\n", what, why.c_str());
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return complain("usage", "client CLIENT.toml");
  const auto client = caisson::Client::connect(argv[1]);
  if (!client) return complain("connect", client.error().message);
  const auto log = (*client)->open_log("main");
  if (!log) return complain("open_log", log.error().message);
  const auto appender = (*log)->appender();
  if (!appender) return complain("appender", appender.error().message);

  for (const std::string_view word : {"one", "two", "three"}) {
    const auto done = (*appender)->append(std::as_bytes(std::span(word)));
    if (done.code != caisson::Code::ok) return complain("append", (*appender)->explain(done.code));
    std::vector<std::byte> payload;
    const caisson::Code code = (*log)->read(done.position, payload);
    if (code != caisson::Code::ok) return complain("read", std::string(name(code)));
    std::printf("%llu %.*s\n", static_cast<unsigned long long>(done.position.value),
                static_cast<int>(payload.size()), reinterpret_cast<const char*>(payload.data()));
  }
  return 0;
}
