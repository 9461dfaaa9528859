// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/catalogue_calls.hpp"

#include "base/chance.hpp"
#include "base/deadline.hpp"
#include "core/catalogue/catalogue_format.hpp"

namespace caisson::client {

namespace {

constexpr std::chrono::microseconds kAskAgainMin{2'000}, kAskAgainMax{100'000};
constexpr uint64_t kOtherNodeNs = 1'000'000'000;
constexpr size_t kWordBytesMax = 256;

Result<catalogue::Answer> ask_once(engine::RemoteLog& node, const std::string& request,
                                   uint64_t deadline_ns) {
  if (node.context().of_mirrors())
    return fail(Code::unsupported, "a mirror serves only reads: connect to the members for this");
  if (node.only() != ReplicaId{}) deadline_ns = std::min(deadline_ns, deadline_in(kOtherNodeNs));
  return node.call<protocol::StatusIs>(protocol::Status{request}, Needs::any_node, deadline_ns)
      .and_then([](const protocol::StatusIs& said) { return catalogue::decode_answer(said.json); });
}

// If the node falls silent, its last answer stands.
Result<catalogue::Answer> ask_until_final(engine::RemoteLog& node, const std::string& request,
                                          uint64_t deadline_ns) {
  auto answer = ask_once(node, request, deadline_ns);
  for (auto pause = kAskAgainMin;
       answer && (answer->verdict.code == Code::not_yet || answer->busy) &&
       !has_passed(deadline_ns);
       pause = std::min(pause + pause / 8, kAskAgainMax)) {
    std::this_thread::sleep_for(pause);
    auto next = ask_once(node, request, deadline_ns);
    if (!next) break;
    answer = std::move(next);
  }
  return answer;
}

uint64_t version_in(const catalogue::Answer& answer) {
  return answer.catalogue ? answer.catalogue->version : 0;
}

Result<catalogue::Answer> ask_nodes(engine::RemoteLog& nodes, const std::string& request,
                                    uint64_t deadline_ns) {
  auto best = ask_until_final(nodes, request, deadline_ns);
  if (!best || best->verdict.code != Code::no_quorum) return best;
  const catalogue::Catalogue known = best->catalogue.value_or(catalogue::Catalogue{});
  const ReplicaId first = best->from;
  for (const catalogue::Node& node : known.nodes) {
    if (node.id == first || node.part == catalogue::Part::removed || has_passed(deadline_ns))
      continue;
    nodes.context().learn({{node.host, node.port}, node.id});
    engine::RemoteLog other(nodes.context(), "", node.id);
    auto answer = ask_until_final(other, request, deadline_ns);
    if (answer && answer->catalogue && version_in(*answer) < known.version) continue;
    if (answer && answer->verdict.code != Code::no_quorum) return answer;
    if (answer && version_in(*answer) > version_in(*best)) best = std::move(answer);
  }
  return best;
}

}  // namespace

Result<catalogue::Catalogue> ask_catalogue(engine::RemoteLog& nodes, bool with_access) {
  catalogue::Request request;
  if (with_access) request.right = catalogue::Request::Right::administer;
  return ask_nodes(nodes, catalogue::encode(request), nodes.usual_deadline_ns())
      .and_then([](catalogue::Answer answer) -> Result<catalogue::Catalogue> {
        if (!answer.catalogue) return fail(answer.verdict.code, answer.verdict.message);
        return std::move(*answer.catalogue);
      });
}

Result<Changed> change_catalogue(engine::RemoteLog& nodes, catalogue::Request request,
                                 uint64_t deadline_ns) {
  if (std::max({request.log.size(), request.who.size(), request.node.host.size(),
                request.node.site.size()}) > kWordBytesMax)
    return fail(Code::invalid, "a name is too long: use at most 64 characters");
  request.id = random_word() | 1;
  const auto answer = ask_nodes(nodes, catalogue::encode(request), deadline_ns);
  if (!answer) return tl::unexpected(answer.error());
  if (answer->verdict.code == Code::ok) return answer->changed;
  if (answer->verdict.code != Code::not_yet)
    return fail(answer->verdict.code, answer->verdict.message);
  return fail(Code::timed_out,
              "the change is not complete, and may go on by itself: see caisson log list and "
              "caisson status");
}

}  // namespace caisson::client
