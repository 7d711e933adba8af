// SPDX-License-Identifier: Apache-2.0
//
// Helpers for the tool's JSON output. 64-bit numbers become strings of 16
// hexadecimal digits, because most JSON parsers would round them. Bytes that
// are not UTF-8 become {"hex": "61ff"}.

#ifndef TRIVET_SRC_CLI_JSON_TEXT_H_
#define TRIVET_SRC_CLI_JSON_TEXT_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "nlohmann/json.hpp"
#include "src/cli/text.h"
#include "src/internal/strings.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

using Json = nlohmann::ordered_json;

inline Json JsonText(std::string_view bytes) {
  if (IsUtf8(bytes)) return std::string(bytes);
  return Json::object({{"hex", absl::BytesToHexString(internal::Sv(bytes))}});
}

inline Json JsonHex(uint64_t number) {
  return absl::StrFormat("%016x", number);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_JSON_TEXT_H_
