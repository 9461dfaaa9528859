// SPDX-License-Identifier: BSD-3-Clause
// A replicated key-value store on SQLite. docs/use/store.md explains it. Every replica runs
//   sqlite-store NODE.TOML
// and answers each line of its input: put KEY VALUE, add KEY NUMBER, del KEY, or get KEY.
#include <sqlite3.h>
#include <unistd.h>

#include <caisson/recipes/store.hpp>
#include <iostream>
#include <sstream>
#include <stdexcept>

namespace {

using Database = std::shared_ptr<sqlite3>;
using Path = std::filesystem::path;
using Reply = caisson::Result<std::string>;

void expect(bool ok, const Database& db) {
  if (!ok) throw std::runtime_error(sqlite3_errmsg(db.get()));
}

// Runs one statement, and returns the first value of its result.
std::string run(const Database& db, const char* sql, const std::vector<std::string>& values = {}) {
  sqlite3_stmt* statement = nullptr;
  expect(sqlite3_prepare_v2(db.get(), sql, -1, &statement, nullptr) == SQLITE_OK, db);
  for (int i = 0; const std::string& value : values)
    sqlite3_bind_text64(statement, ++i, value.data(), value.size(), nullptr, SQLITE_UTF8);
  std::string first;
  if (sqlite3_step(statement) == SQLITE_ROW) {
    const unsigned char* const text = sqlite3_column_text(statement, 0);
    first.assign(text, text + sqlite3_column_bytes(statement, 0));
  }
  expect(sqlite3_finalize(statement) == SQLITE_OK, db);
  return first;
}

Database open_database(const Path& file) {
  sqlite3* opened = nullptr;
  const int code = sqlite3_open(file.c_str(), &opened);
  Database db(opened, sqlite3_close);
  expect(code == SQLITE_OK, db);
  run(db, "PRAGMA synchronous = OFF");  // the log and the snapshots are the durable copy
  return db;
}

struct Request {
  explicit Request(std::string_view line) {
    std::istringstream words{std::string(line)};
    std::getline(words >> verb >> key >> std::ws, value);
  }
  std::string verb, key, value;
};

class Pairs final : public caisson::recipes::StoreMachine {
 public:
  explicit Pairs(Path file) : file_(std::move(file)) {}

  Reply apply(std::string_view command, caisson::Token /*token*/) override {
    const auto [verb, key, value] = Request(command);
    if (verb == "put") {
      run(db_, "REPLACE INTO pairs VALUES (?, ?)", {key, value});
    } else if (verb == "add") {
      run(db_, "REPLACE INTO pairs VALUES (?, ? + ?)", {key, get(key), value});
    } else if (verb == "del") {
      run(db_, "DELETE FROM pairs WHERE key = ?", {key});
    } else {
      return caisson::fail(caisson::Code::invalid, "write put, add, del or get, and a key");
    }
    return get(key);
  }

  // The transaction of a second connection pins this version, while commands go on.
  Rest save(const Path& directory) override {
    const Database reader = open_database(file_);
    run(reader, "BEGIN");
    run(reader, "SELECT 1 FROM pairs");
    return [reader, directory] {
      const Database copy = open_database(directory / "pairs.db");
      sqlite3_backup* const backup = sqlite3_backup_init(copy.get(), "main", reader.get(), "main");
      expect(backup != nullptr, copy);
      const int code = sqlite3_backup_step(backup, -1);
      expect(sqlite3_backup_finish(backup) == SQLITE_OK && code == SQLITE_DONE, copy);
    };
  }

  void load(const Path& directory) override {
    db_.reset();
    for (const char* const end : {"", "-wal", "-shm", "-journal"}) remove(Path(file_) += end);
    if (!is_empty(directory)) copy_file(directory / "pairs.db", file_);
    db_ = open_database(file_);
    run(db_, "PRAGMA journal_mode = WAL");
    run(db_, "CREATE TABLE IF NOT EXISTS pairs (key TEXT PRIMARY KEY, value)");
  }

  std::string get(const std::string& key) const {
    return run(db_, "SELECT value FROM pairs WHERE key = ?", {key});
  }

 private:
  const Path file_;  // only a working copy, which each start replaces
  Database db_;
};

Reply serve(caisson::recipes::Store& store, const Pairs& pairs, const std::string& line) {
  const Request request(line);
  if (request.verb != "get") return store.submit(line).map([](auto&& done) { return done.bytes; });
  std::string value;
  return store.read([&] { value = pairs.get(request.key); }).map([&] { return value; });
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 2) throw std::runtime_error("name the configuration file of a node");
  const auto node = caisson::read_configuration(argv[1]);
  if (!node) throw std::runtime_error(node.error().message);
  Pairs pairs(Path(node->directory) / "pairs.db");
  const auto store = caisson::recipes::Store::open(*node, pairs);
  if (!store) throw std::runtime_error(store.error().message);
  for (std::string line; std::getline(std::cin, line);) {
    if (line.ends_with('\r')) line.pop_back();
    const Reply reply = serve(**store, pairs, line);
    if (reply) std::cout << *reply << std::endl;
    if (!reply) std::cerr << "sqlite-store: " << reply.error().message << '\n';
  }
  pause();  // it stays a replica until a signal ends it, which is safe at any moment
} catch (const std::exception& error) {
  std::cerr << "sqlite-store: " << error.what() << '\n';
  return 1;
}
