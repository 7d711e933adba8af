// SPDX-License-Identifier: Apache-2.0

#include "src/cli/text_decoder.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

absl::Status BadEncoding(const char* encoding) {
  return absl::InvalidArgumentError(
      absl::StrCat("the file is ", encoding, "; save it as UTF-8"));
}

void AppendUtf8(char32_t code, std::string* text) {
  constexpr char32_t kLead[] = {0x00, 0xC0, 0xE0, 0xF0};
  const int more = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
  text->push_back(static_cast<char>(kLead[more] | code >> (6 * more)));
  for (int i = more - 1; i >= 0; --i) {
    text->push_back(static_cast<char>(0x80 | (code >> (6 * i) & 0x3F)));
  }
}

}  // namespace

absl::Status TextDecoder::Feed(std::string_view bytes, std::string* text) {
  pending_.append(bytes);
  const absl::Status status = Detect(/*at_end=*/false);
  return status.ok() ? Convert(text) : status;
}

absl::Status TextDecoder::Finish(std::string* text) {
  absl::Status status = Detect(/*at_end=*/true);
  if (status.ok()) status = Convert(text);
  if (!pending_.empty()) status.Update(BadEncoding("damaged UTF-16"));
  return status;
}

absl::Status TextDecoder::Detect(bool at_end) {
  if (encoding_ != Encoding::kUnknown) return absl::OkStatus();
  constexpr std::pair<std::string_view, Encoding> kMarks[] = {
      {{"\xFF\xFE\0\0", 4}, Encoding::kUnknown},
      {{"\0\0\xFE\xFF", 4}, Encoding::kUnknown},
      {"\xFF\xFE", Encoding::kUtf16Le},
      {"\xFE\xFF", Encoding::kUtf16Be},
      {"\xEF\xBB\xBF", Encoding::kBytes},
      {"", Encoding::kBytes}};
  for (const auto& [mark, encoding] : kMarks) {
    if (pending_.compare(0, mark.size(), mark) == 0) {
      if (encoding == Encoding::kUnknown) return BadEncoding("UTF-32");
      pending_.erase(0, mark.size());
      encoding_ = encoding;
      break;
    }
    // The bytes so far may be the start of this mark, so wait for more.
    if (!at_end && mark.substr(0, pending_.size()) == pending_) break;
  }
  return absl::OkStatus();
}

absl::Status TextDecoder::Convert(std::string* text) {
  if (encoding_ == Encoding::kUnknown) return absl::OkStatus();
  if (encoding_ == Encoding::kBytes) text->append(std::exchange(pending_, ""));
  const size_t high = encoding_ == Encoding::kUtf16Le ? 1 : 0;
  const auto unit = [&](size_t at) {
    return static_cast<char32_t>(static_cast<uint8_t>(pending_[at + high])
                                     << 8 |
                                 static_cast<uint8_t>(pending_[at + 1 - high]));
  };
  size_t at = 0;
  for (; at + 2 <= pending_.size(); at += 2) {
    char32_t code = unit(at);
    if ((code & 0xF800) == 0xD800) {  // Half of a surrogate pair.
      if (at + 4 > pending_.size()) break;
      at += 2;
      if (code >= 0xDC00 || (unit(at) & 0xFC00) != 0xDC00) {
        return BadEncoding("damaged UTF-16");
      }
      code = 0x10000 + ((code & 0x3FF) << 10 | (unit(at) & 0x3FF));
    }
    AppendUtf8(code, text);
  }
  pending_.erase(0, at);
  return absl::OkStatus();
}

bool LooksLikeUtf16(std::string_view text) {
  if (text.size() < 4) return false;
  const size_t zero = text[0] == '\0' ? 0 : 1;
  return text[zero] == '\0' && text[zero + 2] == '\0' && text[1 - zero] != '\0';
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
