// SPDX-License-Identifier: Apache-2.0

#include "src/cli/text.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/internal/shown.h"
#include "src/internal/strings.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

using internal::Character;
using internal::FirstCharacter;
using internal::IsVisible;

std::string Shown(std::string_view bytes) { return internal::Shown(bytes); }

std::string Brief(std::string_view bytes) { return internal::Brief(bytes); }

std::string WithoutPassword(const std::string& argument) {
  const size_t start = argument.find_first_of(":=");
  const bool has_password =
      argument.find('@', start) != argument.npos ||
      absl::StrContains(absl::AsciiStrToLower(argument), "password=");
  return has_password ? argument.substr(0, start + 1) + "..." : argument;
}

size_t Width(std::string_view shown) {
  size_t width = 0;
  for (const char byte : shown)
    width += (static_cast<unsigned char>(byte) & 0xC0U) != 0x80;
  return width;
}

std::string Ellipsize(std::string_view shown, size_t width) {
  if (Width(shown) <= width) return std::string(shown);
  const size_t tail_width = (width - 3) / 3;
  std::string_view head = shown;
  while (Width(head) + 3 + tail_width > width) head.remove_suffix(1);
  while (!IsUtf8(head)) head.remove_suffix(1);
  std::string_view tail = shown;
  while (Width(tail) > tail_width || !IsUtf8(tail)) tail.remove_prefix(1);
  return absl::StrCat(internal::Sv(head), "...", internal::Sv(tail));
}

std::string Columns(const std::vector<std::vector<std::string>>& rows) {
  std::map<size_t, size_t> widths;
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], Width(row[i]));
  }
  std::string text;
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      text += row[i];
      if (i + 1 < row.size()) text.append(widths[i] - Width(row[i]) + 2, ' ');
    }
    text += '\n';
  }
  return text;
}

std::string XmlText(std::string_view shown) {
  return absl::StrReplaceAll(
      internal::Sv(shown),
      {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&quot;"}});
}

bool HasInvisibleCharacter(std::string_view bytes) {
  while (!bytes.empty()) {
    const Character c = FirstCharacter(bytes);
    if (c.size > 1 && !IsVisible(c.code)) return true;
    bytes.remove_prefix(std::max<size_t>(c.size, 1));
  }
  return false;
}

bool IsUtf8(std::string_view bytes) {
  while (!bytes.empty()) {
    const size_t size = FirstCharacter(bytes).size;
    if (size == 0) return false;
    bytes.remove_prefix(size);
  }
  return true;
}

bool IsUtf8Text(std::string_view bytes) {
  return bytes.find('\0') == bytes.npos && IsUtf8(bytes);
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
