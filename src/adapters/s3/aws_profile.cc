// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/aws_profile.h"

#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "src/io/credentials.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

absl::string_view Unquoted(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  const bool is_quoted = text.size() >= 2 && text.front() == text.back() &&
                         (text[0] == '"' || text[0] == '\'');
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

}  // namespace

absl::StatusOr<AwsProfile> ReadAwsProfile(const char* option,
                                          const std::string& path,
                                          const std::string& name) {
  const auto text = ReadCredentialFile(option, path);
  if (!text.ok()) return text.status();
  AwsProfile fields;
  bool is_inside = false;
  std::string parent;  // A setting without a value; deeper lines belong to it.
  size_t parent_indent = 0;
  for (const absl::string_view whole :
       absl::StrSplit(*text, absl::ByAnyChar("\r\n"), absl::SkipWhitespace())) {
    absl::string_view line = absl::StripAsciiWhitespace(whole);
    const size_t indent = whole.find_first_not_of(" \t");
    if (line[0] == '#' || line[0] == ';') continue;
    if (indent <= parent_indent) parent.clear();
    if (absl::ConsumePrefix(&line, "[")) {
      line = absl::StripAsciiWhitespace(line.substr(0, line.find(']')));
      is_inside = line == name || (absl::ConsumePrefix(&line, "profile ") &&
                                   Unquoted(line) == name);
    } else if (is_inside) {
      const std::pair<absl::string_view, absl::string_view> field =
          absl::StrSplit(line, absl::MaxSplits('=', 1));
      const std::string key =
          parent +
          absl::AsciiStrToLower(absl::StripAsciiWhitespace(field.first));
      fields[key] = std::string(absl::StripAsciiWhitespace(field.second));
      if (parent.empty() && fields[key].empty()) {
        parent = key + ".";
        parent_indent = indent;
      }
    }
  }
  return fields;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
