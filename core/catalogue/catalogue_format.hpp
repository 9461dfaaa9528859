// SPDX-License-Identifier: BSD-3-Clause
// The values of messages.hpp as JSON; docs/internals/format.md explains the file. A field with its
// default value is left out, and an unknown one is skipped.
#pragma once

#include "core/catalogue/messages.hpp"

namespace caisson::catalogue {

inline constexpr size_t kCatalogueBytesMax = size_t{448} << 10;  // it has to fit into one reply

std::string encode(const Catalogue& catalogue);
std::string encode(const Request& request);
std::string encode(const Answer& answer);
std::string encode(const Message& message);  // a frame of a control link
std::string encode(const Record& record);    // with a checksum

bool is_catalogue_frame(std::string_view frame);
// invalid · wrong_version: the catalogue names a format that this release does not read · damaged.
Result<Request> decode_request(std::string_view bytes);
Result<Answer> decode_answer(std::string_view bytes);
Result<Message> decode_message(std::string_view frame);
Result<Record> decode_record(std::string_view bytes);

}  // namespace caisson::catalogue
