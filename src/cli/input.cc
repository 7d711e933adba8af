// SPDX-License-Identifier: Apache-2.0

#include "src/cli/input.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <iostream>
#include <istream>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

std::string SystemError() {
  return errno == 0 ? "read failed" : std::generic_category().message(errno);
}

// Opens `name` and passes the stream to `read`. Prefixes errors with `name`.
absl::Status WithInput(const std::string& name,
                       absl::FunctionRef<absl::Status(std::istream&)> read) {
  std::ifstream file;
  errno = 0;
  if (name != "-") {
    file.open(name, std::ios::binary);
    if (!file) return PrefixError(name, absl::NotFoundError(SystemError()));
  }
  std::istream& in = name == "-" ? std::cin : file;
  const absl::Status status = read(in);
  if (in.bad()) return PrefixError(name, absl::DataLossError(SystemError()));
  return status.ok() ? status : PrefixError(name, status);
}

// Waits for one byte only, so that a pipe's lines are answered as they arrive.
// Returns "" at the end.
std::string ReadAvailable(std::istream& in) {
  char bytes[8192];
  if (!in.get(bytes[0])) return "";
  return {bytes,
          1 + static_cast<size_t>(in.readsome(bytes + 1, sizeof bytes - 1))};
}

// `text` is the start of a file.
absl::Status DropMark(std::string* text) {
  if (absl::StartsWith(*text, "\xFF\xFE") ||
      absl::StartsWith(*text, "\xFE\xFF")) {
    return absl::InvalidArgumentError(
        "line 1: the file is UTF-16; save it as UTF-8");
  }
  DropUtf8Mark(text);
  return absl::OkStatus();
}

}  // namespace

void DropUtf8Mark(std::string* text) {
  constexpr char kMark[] = "\uFEFF";
  if (absl::StartsWith(*text, kMark)) text->erase(0, sizeof kMark - 1);
}

absl::StatusOr<std::string> ReadInput(const std::string& name) {
  std::string text;
  absl::Status status = WithInput(name, [&](std::istream& in) {
    constexpr size_t kPart = size_t{64} << 10;
    while (in) {
      if (text.size() > kInputSizeMax)
        return absl::ResourceExhaustedError(absl::StrCat(
            "the file is too large; the limit is ", kInputSizeMax, " bytes"));
      const size_t size = text.size();
      text.resize(size + kPart);
      in.read(&text[size], kPart);
      text.resize(size + static_cast<size_t>(in.gcount()));
    }
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return text;
}

absl::Status ReadLines(const std::string& name,
                       absl::FunctionRef<bool(std::string_view)> take) {
  return WithInput(name, [&](std::istream& in) {
    // The text that has not been passed to `take` yet.
    std::string text;
    uint64_t number = 1;
    for (bool at_end = false; !at_end;) {
      const std::string bytes = ReadAvailable(in);
      at_end = bytes.empty();
      if (in.bad()) break;
      text += bytes;
      absl::Status mark = number == 1 ? DropMark(&text) : absl::OkStatus();
      if (!mark.ok()) return mark;
      size_t begin = 0;
      for (; begin < text.size(); ++number) {
        const size_t end = std::min(text.find('\n', begin), text.size());
        const bool has_lf = end < text.size();
        std::string_view line(&text[begin], end - begin);
        if ((has_lf || !at_end) && !line.empty() && line.back() == '\r') {
          line.remove_suffix(1);
        }
        if (line.size() > kLineSizeMax) {
          return absl::InvalidArgumentError(
              absl::StrCat("line ", number, " is too long; the limit is ",
                           kLineSizeMax, " bytes"));
        }
        if (!has_lf && !at_end) break;
        if (!take(line)) return absl::OkStatus();
        begin = end + 1;
      }
      text.erase(0, begin);
    }
    return absl::OkStatus();
  });
}

absl::Status PrefixError(const std::string& name, const absl::Status& error) {
  return absl::Status(error.code(),
                      absl::StrCat(name, ": ", std::string(error.message())));
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
