// SPDX-License-Identifier: BSD-3-Clause
// The digest of a name. Names often come from the users of an application, so it is a cryptographic
// hash: nobody can make up a name that passes for somebody else's.
#pragma once

#include <string_view>

#include "core/log/name_format.hpp"

namespace caisson::log {

// BLAKE2s-96 (RFC 7693), without a key. `name` has at most kRequestNameBytesMax.
NameDigest digest_of_name(std::string_view name);

}  // namespace caisson::log
