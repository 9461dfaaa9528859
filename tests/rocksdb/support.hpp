// SPDX-License-Identifier: BSD-3-Clause
// Code that the tests of the RocksDB recipe share.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <string>
#include <thread>

#include "recipes/rocksdb/catalog.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/scratch.hpp"
#include "tests/support/setup.hpp"
#include "tests/support/waiting.hpp"

namespace caisson::rocks_test {

inline const uint64_t kPatienceNs = test::patient(uint64_t{30'000'000'000});

using test::eventually;

inline bool disks_wanted() { return test::wanted_setup().disks; }

inline std::string read_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

inline void write_file(const std::string& path, const std::string& content) {
  std::ofstream(path, std::ios::binary) << content;
}

inline void flip_bit(const std::string& path) {
  std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
  const auto middle = static_cast<std::streamoff>(std::filesystem::file_size(path) / 2);
  const int byte = file.seekg(middle).get();
  file.seekp(middle).put(static_cast<char>(byte ^ 1));
}

template <class T>
Error error_of(const Result<T>& result) {
  return result ? Error{Code::ok, "no error"} : result.error();
}

// True if the error has this code, and its message has these words.
inline testing::AssertionResult is(const Error& error, Code code, const std::string& words = "") {
  if (error.code == code && error.message.find(words) != std::string::npos) {
    return testing::AssertionSuccess();
  }
  return testing::AssertionFailure() << name(error.code) << ": " << error.message;
}

#define ASSERT_OK(result) ASSERT_TRUE(is(error_of(result), Code::ok))

// Makes the entries of a log, from the position after `last` on. An entry is valid until the next
// call.
struct Entries {
  using Kind = recipes::rocks::Kind;

  Entry next(recipes::rocks::Record record) {
    if (record.term == Term{}) record.term = term;
    encode(record, payload);
    last = last + 1;
    return {last, term, {recipes::rocks::kFilesClient, 1, 1}, std::as_bytes(std::span(payload))};
  }
  Entry create(std::string_view name) { return next({.kind = Kind::create, .name = name}); }
  Entry append(uint64_t id, uint64_t offset_bytes, std::string_view data) {
    return next({Kind::append, {}, Position{id}, offset_bytes, {}, data});
  }
  Entry rename(std::string_view from, std::string_view to) {
    return next({.kind = Kind::rename, .name = from, .data = to});
  }
  Entry remove(std::string_view name) { return next({.kind = Kind::remove, .name = name}); }

  Term term{257};
  Position last;
  std::string payload;
};

// The listing in version 1.
inline recipes::Listing without_checksums(recipes::Listing listing) {
  listing.term = {};
  listing.has_checksums = false;
  for (auto& [id, file] : listing.files) file.checksum = 0;
  return listing;
}

}  // namespace caisson::rocks_test
