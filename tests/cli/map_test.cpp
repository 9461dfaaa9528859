// SPDX-License-Identifier: BSD-3-Clause
// `caisson map`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include "tests/support/program.hpp"
#include "tools/shared/exit_codes.hpp"

namespace caisson::test {
namespace {

using ::testing::HasSubstr;
using tools::Exit;

// The output of a command that has to succeed, without its last newline.
std::string map_says(const Replicas& replicas, Arguments words, const std::string& input = "") {
  words.insert(words.begin(), "map");
  Outcome outcome = replicas(words, input);
  EXPECT_EQ(outcome.exit, 0) << outcome.errors;
  if (outcome.output.ends_with('\n')) outcome.output.pop_back();
  return outcome.output;
}

TEST(MapCommand, KeysAreWrittenReadListedAndErased) {
  const Replicas replicas({"--logs", "map,lines,locks", "--ring-bytes", "1MiB"});
  std::string bytes;
  for (int i = 0; i < 256; ++i) bytes += static_cast<char>(i);
  map_says(replicas, {"put", "bytes"}, bytes + "\n");
  const Outcome without_input =
      run_other({"/bin/bash", "-c", R"("$0" map put bytes --dir "$1" <&-)", program(),
                 replicas.directory().string()});
  EXPECT_EQ(without_input.exit, code(Exit::io)) << without_input.errors;
  EXPECT_EQ(replicas({"map", "get", "bytes"}).output, bytes + "\n");
  const std::string empty = map_says(replicas, {"put", "a/empty", ""}, "not this");
  EXPECT_EQ(map_says(replicas, {"get", "a/empty"}), "");
  EXPECT_EQ(replicas({"map", "get", "a/absent"}).exit, code(Exit::not_found));
  const std::string odd = map_says(replicas, {"put", "a/\xff", "\xfe"});
  EXPECT_EQ(replicas({"map", "get", "a/\xff", "--json"}).json(), (Json{{"ok", true},
                                                                       {"version", std::stoi(odd)},
                                                                       {"key_base64", "YS//"},
                                                                       {"value_base64", "/g=="}}));

  const std::string first = map_says(replicas, {"put", "list", "[1,2]", "--if-absent"});
  EXPECT_EQ(replicas({"map", "put", "list", "x", "--if-absent"}).exit, code(Exit::exists));
  EXPECT_EQ(map_says(replicas, {"get", "list", "--versions"}), first + "\t[1,2]");
  const std::string second = map_says(replicas, {"put", "list", "ä\t\\\n", "--if-version", first});
  EXPECT_EQ(replicas({"map", "put", "list", "x", "--if-version", first}).exit, code(Exit::exists));
  EXPECT_EQ(replicas({"map", "erase", "list", "--if-version", first}).exit, code(Exit::exists));
  EXPECT_EQ(map_says(replicas, {"list", "l"}), "list\tä\\x09\\\\\\n");
  EXPECT_THAT(map_says(replicas, {"list", "a/", "--keys-only", "--versions"}),
              testing::EndsWith("\n" + empty + "\ta/empty\n" + odd + "\ta/\\xff"));
  EXPECT_EQ(replicas({"map", "put", "big"}, std::string(5000, 'x')).exit, code(Exit::too_large));

  // These keys do not fit into one command.
  for (const char* const last : {"1", "2", "3"})
    map_says(replicas, {"put", "a/" + std::string(2000, 'k') + last, ""});
  EXPECT_EQ(replicas({"map", "erase", "--prefix", ""}).exit, code(Exit::usage));
  EXPECT_EQ(map_says(replicas, {"erase", "--prefix", "a/"}), "5");
  EXPECT_EQ(map_says(replicas, {"erase", "list", "--if-version", second}), "1");
  EXPECT_EQ(map_says(replicas, {"erase", "list"}), "0");
  EXPECT_EQ(map_says(replicas, {"list", "--keys-only"}), "bytes");

  ASSERT_EQ(replicas.append("a line\n", {"--log", "lines"}).exit, 0);
  ASSERT_EQ(run({"lock", "--dir", replicas.directory(), "--log", "locks", "x", "--", "true"}).exit,
            0);
  for (const char* const log : {"lines", "locks"}) {
    const std::string before = replicas({"read", "--log", log}).output;
    const Outcome refused = replicas({"map", "put", "key", "value", "--log", log});
    EXPECT_EQ(refused.exit, code(Exit::configuration));
    EXPECT_THAT(refused.errors, HasSubstr("caisson log create"));
    EXPECT_EQ(replicas({"read", "--log", log}).output, before);
  }
  EXPECT_THAT(replicas({"lock", "x"}).errors, HasSubstr("belongs to the recipe 'map'"));

  replicas.stop();
  const std::string edit =
      R"(sed -i '/^name = "map"/a readers = ["cli"]' "$0"/replica-*/node.toml)";
  ASSERT_EQ(run_other({"/bin/sh", "-c", edit, replicas.directory()}).exit, 0);
  ASSERT_EQ(replicas({"cluster", "start"}).exit, 0);
  EXPECT_EQ(replicas({"map", "put", "key", "value"}).exit, code(Exit::denied));
  EXPECT_EQ(replicas({"map", "get", "bytes"}).output, bytes + "\n");
  EXPECT_EQ(map_says(replicas, {"list", "--keys-only"}), "bytes");
  // It also ends with its reader, although no change follows.
  const std::string watch =
      R"("$0" map watch --dir "$1" --from 1 --exact list --keys-only | head -1)";
  const Outcome piped =
      run_other({"/bin/bash", "-o", "pipefail", "-c", watch, program(), replicas.directory()});
  EXPECT_EQ(piped.exit, 0) << piped.errors;
  EXPECT_EQ(piped.output, first + "\tput\tlist\n");
}

TEST(MapCommand, LargeValueThatFindsNoRoomOnStandardOutputSaysSo) {
  const Replicas replicas;
  map_says(replicas, {"put", "large"}, std::string(20'000, 'x'));
  const Outcome lost = run_other({"/bin/bash", "-c", R"("$0" map get large --dir "$1" >/dev/full)",
                                  program(), replicas.directory().string()});
  EXPECT_EQ(lost.exit, code(Exit::no_space)) << lost.errors;
}

TEST(MapCommand, WatchGoesOnFromAListOverAFailoverAndReportsADeadCluster) {
  const Replicas replicas;
  const std::string listed = map_says(replicas, {"put", "a/listed", "0"});
  const std::string version = replicas({"map", "list", "a/", "--json"}).json()["version"].dump();
  std::string wanted = map_says(replicas, {"put", "a/between", "1"}) + "\tput\ta/between\t1\n";
  const auto text = replicas.scratch() / "text", json = replicas.scratch() / "json";
  const std::string directory = replicas.directory();
  Background watch({"map", "watch", "a/", "--after", version, "--timeout", "3", "--dir", directory},
                   "", text);
  Background all({"map", "watch", "--initial", "--json", "--dir", directory}, "", json);
  ASSERT_TRUE(eventually([&] { return read_file(text) == wanted; })) << read_file(text);
  ASSERT_TRUE(eventually([&] { return !read_file(json).empty(); }));
  all.signal(SIGINT);
  EXPECT_EQ(all.wait(), 0);
  EXPECT_THAT(read_file(json),
              testing::StartsWith(R"({"version":)" + listed +
                                  R"(,"change":"put","key":"a/listed","value":"0"})"));

  ASSERT_EQ(replicas({"cluster", "kill", "--replica", "leader"}).exit, 0);
  map_says(replicas, {"put", "other", "2"});
  wanted += replicas({"map", "erase", "a/listed", "--json"}).json()["version"].dump() +
            "\terase\ta/listed\n";
  EXPECT_TRUE(eventually([&] { return read_file(text) == wanted; })) << read_file(text);

  replicas.stop();
  EXPECT_EQ(replicas({"map", "get", "other", "--timeout", "0.5"}).exit, code(Exit::unreachable));
  ASSERT_TRUE(eventually([&] { return !watch.runs(); }));
  EXPECT_EQ(watch.wait(), code(Exit::unreachable));
  EXPECT_THAT(read_file(text.string() + ".err"), HasSubstr("leader"));
}

TEST(MapCommand, PrintedFieldsHaveNoControlCharactersAndServeAsArguments) {
  const Replicas replicas;
  const std::string key = R"(a\x00\\\n\xc2\x80\xc2\x9f§ě)";
  const std::string version = map_says(replicas, {"put", "--escaped", key, R"(\xff\x00)"});
  EXPECT_EQ(map_says(replicas, {"list", "--escaped", R"(a\x00)"}), key + "\t\\xff\\x00");
  EXPECT_EQ(map_says(replicas, {"get", "--escaped", key}), std::string("\xff\0", 2));
  EXPECT_EQ(replicas({"map", "get", key}).exit, code(Exit::not_found));
  const std::string watch =
      R"("$0" map watch --dir "$1" --initial --keys-only --escaped --prefix 'a\x00' | head -1)";
  EXPECT_EQ(run_other({"/bin/sh", "-c", watch, program(), replicas.directory()}).output,
            version + "\tput\t" + key + "\n");
  for (const char* const bad : {"\\", "\\x0", "\\x0g", "\\x-1", "\\q"}) {
    EXPECT_EQ(replicas({"map", "get", "--escaped", bad}).exit, code(Exit::usage)) << bad;
    EXPECT_EQ(replicas({"lock", "--escaped", bad}).exit, code(Exit::usage)) << bad;
  }
  EXPECT_EQ(map_says(replicas, {"erase", "--escaped", key}), "1");
}

TEST(MapCommand, DelAndPrefixWorkAsInEtcdctl) {
  const Replicas replicas;
  for (const char* const key : {"a/1", "a/2", "b"}) map_says(replicas, {"put", key, "x"});
  EXPECT_EQ(map_says(replicas, {"get", "--prefix", "a/"}), "a/1\tx\na/2\tx");
  EXPECT_EQ(map_says(replicas, {"del", "a/", "--prefix"}), "2");
  EXPECT_EQ(map_says(replicas, {"get", "", "--prefix", "--keys-only"}), "b");
  EXPECT_EQ(map_says(replicas, {"del", "b"}), "1");
  EXPECT_THAT(replicas({"map", "del", "b", "--wrong"}).errors, HasSubstr("--wrong"));
  EXPECT_EQ(replicas({"map", "watch", "b", "--prefix", "--exact"}).exit, code(Exit::usage));
}

}  // namespace
}  // namespace caisson::test
