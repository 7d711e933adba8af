// SPDX-License-Identifier: Apache-2.0
//
// Makes arbitrary bytes safe to print. Unlike Quoted, it keeps visible UTF-8.

#ifndef TRIVET_SRC_INTERNAL_SHOWN_H_
#define TRIVET_SRC_INTERNAL_SHOWN_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Character {
  char32_t code = 0;
  size_t size = 0;  // In bytes; 0: these bytes are not UTF-8.
};

// Decodes the first character. REQUIRES: `bytes` is not empty.
inline Character FirstCharacter(std::string_view bytes) {
  const auto byte = [&](size_t i) {
    return static_cast<unsigned char>(bytes[i]);
  };
  if (byte(0) < 0x80) return {byte(0), 1};
  const size_t size = byte(0) < 0xC2   ? 0
                      : byte(0) < 0xE0 ? 2
                      : byte(0) < 0xF0 ? 3
                      : byte(0) < 0xF5 ? 4
                                       : 0;
  if (size == 0 || bytes.size() < size) return {};
  char32_t code = byte(0) & (0x7FU >> size);
  for (size_t i = 1; i < size; ++i) {
    if ((byte(i) & 0xC0U) != 0x80) return {};
    code = code << 6 | (byte(i) & 0x3FU);
  }
  const bool too_long =
      (size == 3 && code < 0x800) || (size == 4 && code < 0x10000);
  const bool surrogate = code >= 0xD800 && code < 0xE000;
  if (too_long || surrogate || code > 0x10FFFF) return {};
  return {code, size};
}

// Returns false for blanks, control characters, zero-width characters,
// bidirectional controls and line separators.
inline bool IsVisible(char32_t code) {
  const std::pair<char32_t, char32_t> invisible[] = {
      {0x00, 0x20},     {0x7F, 0xA0},      {0xAD, 0xAD},     {0x61C, 0x61C},
      {0x200B, 0x200F}, {0x2028, 0x202E},  {0x2060, 0x206F}, {0xFEFF, 0xFEFF},
      {0xFFF9, 0xFFFF}, {0xE0000, 0xE0FFF}};
  for (const auto& [first, last] : invisible)
    if (first <= code && code <= last) return false;
  return true;
}

// Escapes `bytes` for use in quotes. Sets *plain to true if it needs no quotes.
inline std::string EscapedForQuotes(std::string_view bytes, bool* plain) {
  std::string text;
  *plain = !bytes.empty();
  while (!bytes.empty()) {
    const Character c = FirstCharacter(bytes);
    const size_t size = c.size == 0 ? 1 : c.size;
    const std::string_view part = bytes.substr(0, size);
    const bool marked = c.code == '"' || c.code == '\\';
    const bool visible = c.size > 0 && IsVisible(c.code);
    if (marked) text += '\\';
    if (visible || c.code == ' ') {
      text += part;
    } else {
      for (const char byte : part)
        absl::StrAppend(
            &text, "\\x",
            absl::Hex(static_cast<unsigned char>(byte), absl::kZeroPad2));
    }
    *plain = *plain && visible && !marked;
    bytes.remove_prefix(size);
  }
  return text;
}

// Returns a plain word unchanged, and anything else quoted and escaped.
inline std::string Shown(std::string_view bytes) {
  bool plain = false;
  const std::string text = EscapedForQuotes(bytes, &plain);
  return plain ? text : absl::StrCat("\"", text, "\"");
}

// Returns `bytes` quoted, escaped and truncated.
inline std::string Brief(std::string_view bytes) {
  constexpr size_t kBytesMax = 64;
  bool plain = false;
  const std::string text = EscapedForQuotes(bytes.substr(0, kBytesMax), &plain);
  return absl::StrCat("\"", text, bytes.size() > kBytesMax ? "\"..." : "\"");
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_SHOWN_H_
