// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/refusals.hpp"

#include "base/text.hpp"

namespace caisson::links {

namespace {

// Each connection has another port, so reasons are compared without it.
std::string without_port(std::string text, const std::string& who) {
  const size_t at = text.find(who);
  const size_t colon = who.rfind(':');
  if (at != std::string::npos && colon != std::string::npos) {
    text.erase(at + colon, who.size() - colon);
  }
  return text;
}

std::string more(uint64_t times) {
  return formatted("{}{} in a minute", times, times == 1 ? " more time" : " more times");
}

}  // namespace

bool Refusals::note(const std::string& who, const Error& why) {
  const std::string reason = without_port(why.message, who);
  const auto found = reasons_.find(reason);
  if (found != reasons_.end()) {
    ++found->second.times;
    return false;
  }
  if (reasons_.size() >= kReasonsMax) {
    ++others_;
    return false;
  }
  reasons_[reason] = {why.code, 0};
  return true;
}

std::vector<Error> Refusals::sum_up() {
  std::vector<Error> lines;
  for (auto& [reason, counted] : reasons_) {
    if (counted.times == 0) continue;
    lines.push_back({counted.code, reason + "; " + more(counted.times)});
    counted.times = 0;
  }
  if (others_ != 0) {
    lines.push_back(
        {Code::denied,
         "connections refused for other reasons or from other addresses: " + more(others_)});
    others_ = 0;
  }
  if (lines.empty()) reasons_.clear();
  return lines;
}

}  // namespace caisson::links
