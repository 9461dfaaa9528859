// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/client_protocol_appends.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "core/client/client_protocol_pb.hpp"
#include "core/links/links.hpp"

namespace caisson::client::protocol {
namespace {

using google::protobuf::io::CodedOutputStream;

constexpr uint32_t number_tag(int field) { return static_cast<uint32_t>(field) << 3; }
constexpr uint32_t bytes_tag(int field) { return number_tag(field) | 2; }

// Counts the bytes of fields. It has the functions of FieldWriter.
struct FieldCounter {
  void varint(uint64_t value) { size += CodedOutputStream::VarintSize64(value); }
  void raw(std::string_view bytes) { size += bytes.size(); }
  size_t size = 0;
};

struct FieldWriter {
  void varint(uint64_t value) { at = CodedOutputStream::WriteVarint64ToArray(value, at); }
  void raw(std::string_view bytes) {
    std::memcpy(at, bytes.data(), bytes.size());
    at += bytes.size();
  }
  uint8_t* at = nullptr;
};

void put_present_number(auto& out, int field, uint64_t value) {
  out.varint(number_tag(field));
  out.varint(value);
}

// Protobuf leaves out a field that is 0 or empty, unless it is `optional`.
void put_number(auto& out, int field, uint64_t value) {
  if (value != 0) put_present_number(out, field, value);
}

void put_head(auto& out, int field, size_t size) {
  out.varint(bytes_tag(field));
  out.varint(size);
}

void put_bytes(auto& out, int field, std::string_view bytes) {
  if (bytes.empty()) return;
  put_head(out, field, bytes.size());
  out.raw(bytes);
}

void put_list_of_one(auto& out, int field, uint64_t value) {
  put_head(out, field, CodedOutputStream::VarintSize64(value));
  out.varint(value);
}

// A Request or a Reply. `put_body` is called twice: to count, and to write.
std::string put_message(uint64_t id, int body_field, const auto& put_body) {
  FieldCounter body;
  put_body(body);
  const auto put_envelope = [&](auto& out) {
    put_number(out, pb::Request::kVersionFieldNumber, kClientProtocolVersion);
    put_number(out, pb::Request::kIdFieldNumber, id);
    put_head(out, body_field, body.size);
  };
  FieldCounter all = body;
  put_envelope(all);
  std::string bytes(all.size, '\0');
  FieldWriter out{reinterpret_cast<uint8_t*>(bytes.data())};
  put_envelope(out);
  put_body(out);
  return bytes;
}

// Reads fields in the order of their numbers. After a surprise it returns only zeros, and whole()
// is false.
class FieldReader {
 public:
  explicit FieldReader(std::span<const std::byte> bytes) : rest_(bytes) {}

  bool at_end() const { return rest_.empty(); }
  bool whole() const { return good_ && at_end(); }

  uint64_t varint(uint64_t most = UINT64_MAX) {
    uint64_t value = 0;
    for (size_t i = 0; i < std::min<size_t>(rest_.size(), 10); ++i) {
      const auto byte = static_cast<uint64_t>(rest_[i]);
      value |= (byte & 0x7f) << (7 * i);
      if (byte >= 0x80) continue;
      // Protobuf refuses some longer spellings of a number, and never writes one.
      if (value > most || (i != 0 && byte == 0) || (i == 9 && byte > 1)) break;
      rest_ = rest_.subspan(i + 1);
      return value;
    }
    return give_up();
  }
  uint64_t number(int field, uint64_t most = UINT64_MAX) {
    return take(number_tag(field)) ? varint(most) : 0;
  }
  uint64_t present_number(int field, uint64_t most) {
    return take(number_tag(field)) ? varint(most) : give_up();
  }
  std::span<const std::byte> bytes(int field) {
    const uint64_t size = take(bytes_tag(field)) ? varint() : 0;
    if (size > rest_.size()) return rest_.first(give_up());
    return std::exchange(rest_, rest_.subspan(size)).first(size);
  }
  std::string text(int field) {
    const auto found = bytes(field);
    return {reinterpret_cast<const char*>(found.data()), found.size()};
  }
  uint64_t list_of_one(int field, uint64_t most = UINT64_MAX) {
    FieldReader list(bytes(field));
    const uint64_t value = list.varint(most);
    return list.whole() ? value : give_up();
  }
  // Reads a Request or a Reply up to its body, which must be its last field. Returns the id.
  uint64_t enter(int body_field) {
    const bool known = number(pb::Request::kVersionFieldNumber) == kClientProtocolVersion;
    const uint64_t id = number(pb::Request::kIdFieldNumber);
    const auto body = bytes(body_field);
    if (!known || !whole() || body.empty() || body.size() > kBodyBytesMax) return give_up();
    rest_ = body;
    return id;
  }

 private:
  static constexpr size_t kBodyBytesMax = links::kFrameBytesMax - 1024;

  // Every tag of these messages has one byte, or two of which the second is 1.
  bool take(uint32_t tag) {
    const size_t size = tag < 0x80 ? 1 : 2;
    if (rest_.size() < size || rest_[0] != static_cast<std::byte>(tag) ||
        (size == 2 && rest_[1] != std::byte{1}))
      return false;
    rest_ = rest_.subspan(size);
    return true;
  }
  uint64_t give_up() {
    good_ = false;
    rest_ = {};
    return 0;
  }

  std::span<const std::byte> rest_;
  bool good_ = true;
};

static_assert(int{pb::Request::kVersionFieldNumber} == pb::Reply::kVersionFieldNumber &&
              int{pb::Request::kIdFieldNumber} == pb::Reply::kIdFieldNumber);

}  // namespace

std::optional<std::string> encode_usual(const Request& request) {
  using Field = pb::Append;
  const auto* const append = std::get_if<Append>(&request.body);
  if (append == nullptr || append->lengths.empty()) return std::nullopt;
  FieldCounter lengths;
  for (const uint32_t length : append->lengths) lengths.varint(length);
  return put_message(request.id, pb::Request::kAppendFieldNumber, [&](auto& out) {
    put_number(out, Field::kLogFieldNumber, append->log);
    put_number(out, Field::kClientFieldNumber, append->client);
    put_number(out, Field::kIncarnationFieldNumber, append->incarnation);
    put_number(out, Field::kFirstSequenceFieldNumber, append->first_sequence);
    put_present_number(out, Field::kDurabilityFieldNumber, std::to_underlying(append->durability));
    put_number(out, Field::kTimeoutUsFieldNumber, append->timeout_us);
    put_number(out, Field::kAtomicFieldNumber, append->atomic ? 1 : 0);
    put_head(out, Field::kLengthsFieldNumber, lengths.size);
    for (const uint32_t length : append->lengths) out.varint(length);
    put_bytes(out, Field::kPackedFieldNumber, append->packed);
    put_number(out, Field::kViewFieldNumber, append->view.value);
    put_bytes(out, Field::kNameFieldNumber, append->name);
  });
}

std::optional<Request> decode_usual_request(std::span<const std::byte> bytes) {
  using Field = pb::Append;
  FieldReader in(bytes);
  const uint64_t id = in.enter(pb::Request::kAppendFieldNumber);
  Append append;
  append.log = in.number(Field::kLogFieldNumber);
  append.client = in.number(Field::kClientFieldNumber);
  append.incarnation = static_cast<uint32_t>(in.number(Field::kIncarnationFieldNumber, UINT32_MAX));
  append.first_sequence = in.number(Field::kFirstSequenceFieldNumber);
  append.durability = static_cast<Durability>(
      in.present_number(Field::kDurabilityFieldNumber, std::to_underlying(Durability::all)));
  append.timeout_us = in.number(Field::kTimeoutUsFieldNumber);
  append.atomic = in.number(Field::kAtomicFieldNumber) != 0;
  const auto list = in.bytes(Field::kLengthsFieldNumber);
  append.lengths.reserve(std::min<size_t>(list.size(), kBatchEntriesMax));
  FieldReader lengths(list);
  while (!lengths.at_end() && append.lengths.size() < kBatchEntriesMax)
    append.lengths.push_back(static_cast<uint32_t>(lengths.varint(UINT32_MAX)));
  append.packed = in.text(Field::kPackedFieldNumber);
  append.view = View{in.number(Field::kViewFieldNumber)};
  append.name = in.text(Field::kNameFieldNumber);
  if (!in.whole() || !lengths.whole()) return std::nullopt;
  return Request{id, std::move(append)};
}

std::optional<std::string> encode_usual(const Reply& reply) {
  using Field = pb::AppendResult;
  const auto* const result = std::get_if<AppendResult>(&reply.body);
  if (result == nullptr || result->outcomes.empty() || !result->message.empty() ||
      result->hint != LeaderHint{})
    return std::nullopt;
  const AppendOutcome& first = result->outcomes.front();
  for (size_t i = 0; i < result->outcomes.size(); ++i) {
    if (result->outcomes[i] !=
        AppendOutcome{first.sequence + i, Code::ok, first.position + i, first.term})
      return std::nullopt;
  }
  return put_message(reply.id, pb::Reply::kAppendResultFieldNumber, [&](auto& out) {
    put_number(out, Field::kLogFieldNumber, result->log);
    put_number(out, Field::kClientFieldNumber, result->client);
    put_number(out, Field::kIncarnationFieldNumber, result->incarnation);
    put_list_of_one(out, Field::kSequencesFieldNumber, first.sequence);
    put_list_of_one(out, Field::kCountsFieldNumber, result->outcomes.size());
    put_list_of_one(out, Field::kCodesFieldNumber, control::code_to_wire(Code::ok));
    put_list_of_one(out, Field::kPositionsFieldNumber, first.position.value);
    put_list_of_one(out, Field::kTermsFieldNumber, first.term.value);
    put_head(out, Field::kHintFieldNumber, 0);
  });
}

std::optional<Reply> decode_usual_reply(std::span<const std::byte> bytes) {
  using Field = pb::AppendResult;
  constexpr uint64_t kFirstMax = UINT64_MAX - kBatchEntriesMax;
  FieldReader in(bytes);
  const uint64_t id = in.enter(pb::Reply::kAppendResultFieldNumber);
  AppendResult result;
  result.log = in.number(Field::kLogFieldNumber);
  result.client = in.number(Field::kClientFieldNumber);
  result.incarnation = static_cast<uint32_t>(in.number(Field::kIncarnationFieldNumber, UINT32_MAX));
  const uint64_t sequence = in.list_of_one(Field::kSequencesFieldNumber, kFirstMax);
  const uint64_t count = in.list_of_one(Field::kCountsFieldNumber, kBatchEntriesMax);
  const bool ok = in.list_of_one(Field::kCodesFieldNumber) == control::code_to_wire(Code::ok);
  const Position position{in.list_of_one(Field::kPositionsFieldNumber, kFirstMax)};
  const Term term{in.list_of_one(Field::kTermsFieldNumber)};
  const bool hinted = !in.bytes(Field::kHintFieldNumber).empty();
  if (!in.whole() || !ok || hinted || sequence == 0 || count == 0) return std::nullopt;
  result.outcomes.resize(count);
  for (uint64_t i = 0; i < count; ++i)
    result.outcomes[i] = {sequence + i, Code::ok, position + i, term};
  return Reply{id, std::move(result)};
}

}  // namespace caisson::client::protocol
