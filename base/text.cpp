// SPDX-License-Identifier: BSD-3-Clause
// The installed library must not need the libfmt of a machine.
#define FMT_HEADER_ONLY
#include "base/text.hpp"

namespace caisson::text_detail {

std::string render(fmt::string_view pattern, fmt::format_args arguments) {
  return fmt::vformat(pattern, arguments);
}

}  // namespace caisson::text_detail
