// SPDX-License-Identifier: Apache-2.0

#include "trivet/host/event_log.h"

#include <cstddef>
#include <string>
#include <string_view>

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

constexpr size_t kMessageBytesMax = 2000;

const char* NameOf(LogEvent::Level level) {
  switch (level) {
    case LogEvent::Level::kDebug:
      return "debug";
    case LogEvent::Level::kInfo:
      return "info";
    case LogEvent::Level::kWarning:
      return "warning";
    case LogEvent::Level::kError:
      return "error";
    case LogEvent::Level::kOff:
      break;
  }
  return "off";
}

// Returns the size of the control character that `text` starts with, or 0.
// U+0085, U+2028 and U+2029 count too, because some programs that read logs
// treat them as line breaks.
size_t ControlSize(std::string_view text) {
  const auto first = static_cast<unsigned char>(text[0]);
  if (first < ' ' || first == 0x7f) return 1;
  if (first == 0xc2 && text.size() > 1 && (text[1] & 0xe0) == 0x80) return 2;
  const std::string_view three = text.substr(0, 3);
  return three == "\xe2\x80\xa8" || three == "\xe2\x80\xa9" ? 3 : 0;
}

std::string OneLine(std::string_view text) {
  const bool is_cut = text.size() > kMessageBytesMax;
  if (is_cut) {
    size_t size = kMessageBytesMax;
    // Do not cut in the middle of a UTF-8 character.
    while (size > kMessageBytesMax - 3 && (text[size] & 0xc0) == 0x80) --size;
    text = text.substr(0, size);
  }
  constexpr char kHex[] = "0123456789abcdef";
  std::string line;
  for (size_t to_escape = 0; !text.empty(); text.remove_prefix(1)) {
    if (to_escape == 0) to_escape = ControlSize(text);
    if (to_escape == 0) {
      line += text[0];
      continue;
    }
    --to_escape;
    const auto byte = static_cast<unsigned char>(text[0]);
    line += {'\\', 'x', kHex[byte >> 4], kHex[byte & 15]};
  }
  return is_cut ? line + "..." : line;
}

}  // namespace

std::string LogEvent::ToString() const {
  return std::string(NameOf(level)) + " " + part + "." + name + ": " + message;
}

void EventLog::Write(LogEvent event) const {
  if (!Accepts(event.level)) return;
  event.message = OneLine(event.message);
  callback_(event);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
