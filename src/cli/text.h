// SPDX-License-Identifier: Apache-2.0
//
// Ids, zones and keys are arbitrary bytes. These functions make them safe to
// print on a terminal, in JSON and in XML.
//
//   cache-1        Shown: cache-1         Brief: "cache-1"
//   two words      Shown: "two words"     Brief: "two words"
//   \n, \xFF       Shown: "\x0a\xff"      Brief: "\x0a\xff"

#ifndef TRIVET_SRC_CLI_TEXT_H_
#define TRIVET_SRC_CLI_TEXT_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// Returns a plain word unchanged, and anything else quoted and escaped.
// Different inputs give different results.
std::string Shown(std::string_view bytes);

// Returns `bytes` quoted, escaped and truncated, for error messages.
std::string Brief(std::string_view bytes);

// Returns `argument`, cut off before the part that may be a URL's password.
std::string WithoutPassword(const std::string& argument);

// Returns the number of characters, as an estimate of terminal columns.
size_t Width(std::string_view shown);

// Shortens `shown` to at most `width` characters. Puts "..." in the middle,
// because ids often differ at the end. REQUIRES: width >= 6.
std::string Ellipsize(std::string_view shown, size_t width);

// Returns one line for each row, with the columns aligned.
std::string Columns(const std::vector<std::vector<std::string>>& rows);

// Escapes XML text or an attribute value. REQUIRES: `shown` came from one of
// the functions above, because XML cannot represent control characters.
std::string XmlText(std::string_view shown);

// Whether `bytes` has a character such as a zero-width space, which pasted text
// brings along. Plain ASCII and bytes that are not UTF-8 do not count.
bool HasInvisibleCharacter(std::string_view bytes);

// Returns whether `bytes` is valid UTF-8, as JSON strings must be.
bool IsUtf8(std::string_view bytes);

// Like IsUtf8, but also rejects NUL. Otherwise ASCII characters that were saved
// as UTF-16 would pass.
bool IsUtf8Text(std::string_view bytes);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TEXT_H_
