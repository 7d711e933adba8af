// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/backends/backend_url.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "src/adapters/backends/misplaced_password.h"
#include "src/internal/percent.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"
#include "src/internal/url_blanks.h"
#include "src/io/endpoint.h"
#include "trivet/adapters/backends/register_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Removes and returns the prefix of `text` before the first of `ends`, or all
// of `text` if it contains none of them.
std::string_view TakeUntil(std::string_view* text, std::string_view ends) {
  const std::string_view taken = text->substr(0, text->find_first_of(ends));
  text->remove_prefix(taken.size());
  return taken;
}

absl::Status DecodeInto(std::string_view text, std::string* to) {
  if (!HasValidEscapes(text)) {
    return UrlError(
        "has a % without two hexadecimal digits; write a literal % as %25");
  }
  *to = PercentDecoded(text);
  return absl::OkStatus();
}

// Checks the port of each server in a comma-separated list. The error does not
// quote an invalid port, because that text may be a password. If the URL lacks
// its host, as in "//USER:PASSWORD", the password is parsed as the port.
absl::Status CheckPorts(std::string_view servers) {
  const std::vector<std::string> all = absl::StrSplit(Sv(servers), ',');
  for (const std::string& server : all) {
    const std::string port = Endpoint::PortTextOf(server).value_or("");
    if (!port.empty() && !Endpoint::IsPort(port))
      return UrlError("has an invalid port; use a number in 1..65535");
  }
  return absl::OkStatus();
}

// Parses "USER:PASSWORD@HOST:PORT". HOST may be in brackets, as in "[::1]".
absl::Status ParseAuthority(std::string_view text, StoreUrl* url) {
  absl::Status status;
  const size_t at = text.rfind('@');
  if (at != std::string_view::npos) {
    std::string_view user = text.substr(0, at);
    text.remove_prefix(at + 1);
    status.Update(DecodeInto(TakeUntil(&user, ":"), &url->user));
    if (!user.empty()) {
      status.Update(DecodeInto(user.substr(1), &url->password));
    }
  }
  url->servers = std::string(text);
  status.Update(CheckPorts(text));
  size_t colon = text.rfind(':');
  if (!text.empty() && text[0] == '[') {
    const size_t end = text.find(']');
    if (end == std::string_view::npos)
      return UrlError("has a '[' without a ']'");
    status.Update(DecodeInto(text.substr(1, end - 1), &url->host));
    text.remove_prefix(end + 1);
    if (!text.empty() && text[0] != ':' && text[0] != ',') {
      return UrlError("has text after ']' that is not a port");
    }
    colon = text.empty() ? std::string_view::npos : 0;
  } else {
    const std::string_view first = text.substr(0, text.find(','));
    if (std::count(first.begin(), first.end(), ':') > 1) {
      return UrlError("has a ':' in its host; put an IPv6 address in '[]'");
    }
    status.Update(DecodeInto(text.substr(0, colon), &url->host));
  }
  if (colon != std::string_view::npos) url->port = text.substr(colon + 1);
  return status;
}

absl::Status ParseOptions(std::string_view text, StoreUrl* url) {
  while (!text.empty()) {
    text.remove_prefix(1);  // '?' or '&'.
    std::string_view option = TakeUntil(&text, "&");
    std::string name;
    std::string value;
    absl::Status status = DecodeInto(TakeUntil(&option, "="), &name);
    if (option.empty()) return UrlError("has an option without '='");
    status.Update(DecodeInto(option.substr(1), &value));
    if (!status.ok()) return status;
    if (value.empty())
      return UrlError("has " + OptionForMessage(*url, name) +
                      " without a value");
    if (!url->options.emplace(name, value).second)
      return UrlError("has " + OptionForMessage(*url, name) + " twice");
  }
  return absl::OkStatus();
}

}  // namespace

bool IsScheme(std::string_view text) {
  return !text.empty() &&
         absl::ascii_isalpha(static_cast<unsigned char>(text[0])) &&
         std::all_of(text.begin(), text.end(), [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '+' || c == '-' || c == '.';
         });
}

absl::Status UrlError(std::string_view what) {
  return absl::InvalidArgumentError(
      absl::StrCat("the backend's URL ", Sv(what)));
}

std::string OptionForMessage(const StoreUrl& url, const std::string& name) {
  for (const auto& [other, value] : url.options) {
    if (other != name &&
        absl::EndsWith(absl::AsciiStrToLower(other), "password"))
      return "an option (not shown: it may be the end of a password with a "
             "'&', "
             "which must be written as %26)";
  }
  return "the option " + Quoted(name);
}

absl::StatusOr<StoreUrl> ParseBackendUrl(std::string_view text) {
  constexpr size_t kUrlBytesMax = 65536;
  if (text.size() > kUrlBytesMax) {
    return UrlError(absl::StrCat("has ", text.size(), " bytes; the limit is ",
                                 kUrlBytesMax));
  }
  if (absl::Status clean = CheckUrlBlanks("the backend's URL", text);
      !clean.ok())
    return clean;
  StoreUrl url;
  const std::string advice = "; " + AdviceOnUrl(text);
  const bool has_misplaced_password = HasMisplacedPassword(text);
  const std::string_view scheme = TakeUntil(&text, ":");
  if (!IsScheme(scheme) || text.empty()) {
    return UrlError("does not begin with the name of a store and ':'" + advice);
  }
  if (text.size() > 1 && text[1] != '/' && text[1] != '?')
    return UrlError("needs '//' or an absolute path after its ':'" + advice);
  if (has_misplaced_password)
    return UrlError("has a password where it cannot be read" + advice);
  url.scheme = absl::AsciiStrToLower(Sv(scheme));
  text.remove_prefix(1);
  std::string joined;
  if (url.scheme == "http" || url.scheme == "https") {
    // An http or https URL is a list of etcd endpoints in etcd's own syntax,
    // such as "https://a:2379,https://b:2379". Remove the scheme from all
    // endpoints after the first.
    const std::string next = absl::StrCat(",", url.scheme, "://");
    joined = absl::StrReplaceAll(Sv(TakeUntil(&text, "?")),
                                 {{"/" + next, ","}, {next, ","}});
    if (absl::StrContains(joined, "://")) {
      return UrlError("mixes schemes; use https:// for all endpoints");
    }
    text = joined.append(text);
  }
  absl::Status status;
  if (text.substr(0, 2) == "//") {
    text.remove_prefix(2);
    const std::string_view authority = TakeUntil(&text, "/?");
    // An '@' after the apparent host suggests a password with an unescaped '/'
    // or '?'. Parts of that password would be parsed as the host or as options,
    // and later errors would show those parts. So refuse such a URL here.
    if (!authority.empty() && text.find('@') != text.npos) {
      return UrlError(
          "has an '@' after its server; write it as %40, or in a password "
          "write "
          "'/' as %2F and '?' as %3F");
    }
    status.Update(ParseAuthority(authority, &url));
  }
  status.Update(DecodeInto(TakeUntil(&text, "?"), &url.path));
  status.Update(ParseOptions(text, &url));
  if (!status.ok()) return status;
  return url;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
