// SPDX-License-Identifier: BSD-3-Clause
#include <sys/stat.h>
#include <unistd.h>

#include "bench/bench_command.hpp"
#include "core/config/config.hpp"

namespace caisson::bench {

std::filesystem::path samples_directory(const std::string& given) {
  if (!given.empty()) return given;
  auto directory = std::filesystem::temp_directory_path() / "caisson-bench-samples";
  struct stat found {};
  if (::lstat(directory.c_str(), &found) == 0 && found.st_uid != ::geteuid())
    directory += "-" + std::to_string(::geteuid());
  return directory;
}

void add_place(CLI::App* command, std::filesystem::path& directory) {
  directory = "/dev/shm";
  command
      ->add_option_function<std::string>(
          "--dir", [&directory](const std::string& given) { directory = given; },
          "where the regions are made")
      ->default_str(directory.string());
}

void add_persistence(CLI::App* command, PersistenceMode& persistence) {
  command
      ->add_option_function<std::string>(
          "--persistence",
          [&persistence](const std::string& given) {
            persistence = config::persistence_named(given).value_or(persistence);
          },
          "disk needs --dir on a local disk")
      ->check(CLI::IsMember({"emulated", "disk"}))
      ->default_str("emulated");
}

void add_media(CLI::App* command, Media& media) {
  command->add_flag("--tcp", media.tcp, "TCP with TLS instead of shared memory; disks imply it");
  add_persistence(command, media.persistence);
}

void add_replicas(CLI::App* command, uint32_t& replicas, int least) {
  command->add_option("--replicas", replicas, "how many")
      ->check(CLI::Range(least, 7))
      ->capture_default_str();
}

void add_rounds(CLI::App* command, uint32_t& rounds, const std::string& of_what) {
  command->add_option("--rounds", rounds, of_what)
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
}

void add_seconds(CLI::App* command, double& seconds, double least, double most,
                 const std::string& of_what) {
  command->add_option("--seconds", seconds, of_what)
      ->check(CLI::Range(least, most))
      ->capture_default_str();
}

void add_priority(CLI::App* command, std::optional<uint32_t>& priority) {
  command
      ->add_option(
          "--poller-priority", priority,
          "real-time priority of pollers; 0: none, as in a node (0, then 1 if that is allowed)")
      ->check(CLI::Range(0, 99));
}

void add_samples(CLI::App* command, std::string& samples) {
  command->add_option(
      "--samples", samples,
      "directory for the raw samples (caisson-bench-samples where temporary files go)");
}

}  // namespace caisson::bench
