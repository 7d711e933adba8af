// SPDX-License-Identifier: Apache-2.0
//
// Refuses a URL that was read together with its line ending, or pasted with a
// space. Such a URL would name a different file or key prefix than the clean
// URL, so two processes could hold the same lock.

#ifndef TRIVET_SRC_INTERNAL_URL_BLANKS_H_
#define TRIVET_SRC_INTERNAL_URL_BLANKS_H_

#include <array>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/strings.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// `what` is the error's name for the URL. The error does not quote the URL.
inline absl::Status CheckUrlBlanks(const char* what, std::string_view url) {
  struct Blank {
    const char* bytes;
    const char* name;
    const char* escape;
    bool is_line_end = false;
  };
  static constexpr std::array<Blank, 10> kBlanks = {
      {{"\r", "carriage return", "%0D", true},
       {"\n", "line feed", "%0A", true},
       {" ", "space", "%20"},
       {"\t", "tab", "%09"},
       {"\v", "vertical tab", "%0B"},
       {"\f", "form feed", "%0C"},
       {"\xC2\xA0", "no-break space", "%C2%A0"},
       {"\xE2\x80\x8B", "zero-width space", "%E2%80%8B"},
       {"\xE3\x80\x80", "wide space", "%E3%80%80"},
       {"\xEF\xBB\xBF", "byte-order mark", "%EF%BB%BF"}}};
  for (const Blank& blank : kBlanks) {
    if (absl::StartsWith(Sv(url), blank.bytes)) {
      return absl::InvalidArgumentError(
          absl::StrCat(what, " begins with a ", blank.name, "; remove it"));
    }
    const bool is_last = absl::EndsWith(Sv(url), blank.bytes);
    if (is_last ||
        (blank.is_line_end && absl::StrContains(Sv(url), blank.bytes))) {
      return absl::InvalidArgumentError(
          absl::StrCat(what, is_last ? " ends with a " : " has a ", blank.name,
                       "; remove it, or write ", blank.escape,
                       " if it is part of the store's name"));
    }
  }
  return absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_INTERNAL_URL_BLANKS_H_
