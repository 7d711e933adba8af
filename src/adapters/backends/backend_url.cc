// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/backends/backend_url.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/internal/quoted.h"
#include "src/internal/strings.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {
namespace {

// Takes what stands before the first of `ends` off `text`; if there is none,
// all of it.
std::string_view TakeUntil(std::string_view* text, std::string_view ends) {
  const std::string_view taken = text->substr(0, text->find_first_of(ends));
  text->remove_prefix(taken.size());
  return taken;
}

absl::StatusOr<std::string> Decoded(std::string_view text) {
  std::string bytes;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      bytes += text[i];
      continue;
    }
    const std::string_view digits = text.substr(i + 1, 2);
    const bool sound =
        digits.size() == 2 &&
        std::all_of(digits.begin(), digits.end(),
                    [](unsigned char c) { return absl::ascii_isxdigit(c); });
    if (!sound) {
      return WrongUrl("has a % without two hexadecimal digits behind it");
    }
    bytes += static_cast<char>(std::stoi(std::string(digits), nullptr, 16));
    i += 2;
  }
  return bytes;
}

absl::Status DecodeInto(std::string_view text, std::string* to) {
  absl::StatusOr<std::string> bytes = Decoded(text);
  if (!bytes.ok()) return bytes.status();
  *to = *std::move(bytes);
  return absl::OkStatus();
}

// Such as "redis+unix".
bool IsScheme(std::string_view text) {
  return !text.empty() &&
         absl::ascii_isalpha(static_cast<unsigned char>(text[0])) &&
         std::all_of(text.begin(), text.end(), [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '+' || c == '-' || c == '.';
         });
}

// Does not show them: who has forgotten the host has written a password there.
absl::Status CheckPorts(std::string_view servers) {
  const std::vector<std::string> all = absl::StrSplit(Sv(servers), ',');
  for (const std::string& server : all) {
    // Of "[::1]:80" what stands behind the address.
    const size_t address_end = server[0] == '[' ? server.find(']') : 0;
    const size_t colon = server.find(':', address_end);
    const std::string port =
        colon == std::string::npos ? "" : server.substr(colon + 1);
    int number = 0;
    if (port.empty()) continue;
    if (port.find_first_not_of("0123456789") != std::string::npos ||
        !absl::SimpleAtoi(port, &number) || number < 1 || number > 65535) {
      return WrongUrl("has a port that is no number in 1..65535");
    }
  }
  return absl::OkStatus();
}

// "USER:PASSWORD@HOST:PORT", and "[::1]" for a host.
absl::Status ParseAuthority(std::string_view text, BackendUrl* url) {
  absl::Status sound;
  const size_t at = text.rfind('@');
  if (at != std::string_view::npos) {
    std::string_view user = text.substr(0, at);
    text.remove_prefix(at + 1);
    sound.Update(DecodeInto(TakeUntil(&user, ":"), &url->user));
    if (!user.empty()) {
      sound.Update(DecodeInto(user.substr(1), &url->password));
    }
  }
  url->servers = std::string(text);
  sound.Update(CheckPorts(text));
  size_t colon = text.rfind(':');
  if (!text.empty() && text[0] == '[') {
    const size_t end = text.find(']');
    if (end == std::string_view::npos)
      return WrongUrl("has a '[' without a ']'");
    sound.Update(DecodeInto(text.substr(1, end - 1), &url->host));
    text.remove_prefix(end + 1);
    if (!text.empty() && text[0] != ':' && text[0] != ',') {
      return WrongUrl("has something behind its ']' that is no port");
    }
    colon = text.empty() ? std::string_view::npos : 0;
  } else {
    const std::string_view first = text.substr(0, text.find(','));
    if (std::count(first.begin(), first.end(), ':') > 1) {
      return WrongUrl("has an address with ':' that does not stand in '[]'");
    }
    sound.Update(DecodeInto(text.substr(0, colon), &url->host));
  }
  if (colon != std::string_view::npos) url->port = text.substr(colon + 1);
  return sound;
}

absl::Status ParseOptions(std::string_view text, BackendUrl* url) {
  while (!text.empty()) {
    text.remove_prefix(1);  // '?' or '&'.
    std::string_view option = TakeUntil(&text, "&");
    std::string name;
    std::string value;
    absl::Status sound = DecodeInto(TakeUntil(&option, "="), &name);
    if (option.empty()) return WrongUrl("has an option without '='");
    sound.Update(DecodeInto(option.substr(1), &value));
    if (!sound.ok()) return sound;
    if (value.empty()) {
      return WrongUrl(
          absl::StrCat("has the option ", Quoted(name), " without a value"));
    }
    if (!url->options.emplace(name, value).second) {
      return WrongUrl(absl::StrCat("has the option ", Quoted(name), " twice"));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status WrongUrl(std::string_view what) {
  return absl::InvalidArgumentError(
      absl::StrCat("the backend's URL ", Sv(what)));
}

absl::StatusOr<BackendUrl> ParseBackendUrl(std::string_view text) {
  BackendUrl url;
  const std::string_view scheme = TakeUntil(&text, ":");
  if (!IsScheme(scheme) || text.empty()) {
    return WrongUrl("does not begin with the name of a store and ':'");
  }
  url.scheme = absl::AsciiStrToLower(Sv(scheme));
  text.remove_prefix(1);
  absl::Status sound;
  if (text.substr(0, 2) == "//") {
    text.remove_prefix(2);
    const std::string_view authority = TakeUntil(&text, "/?");
    // Then what was taken for a host or an option is a part of a password.
    if (!authority.empty() && text.find('@') != text.npos) {
      return WrongUrl(
          "has an '@' behind its server: there it is %40, and in a password a "
          "'/' is %2F and a '?' is %3F");
    }
    sound.Update(ParseAuthority(authority, &url));
  }
  if (!text.empty() && text[0] != '/' && text[0] != '?') {
    return WrongUrl("has neither '//' nor a path from the root behind its ':'");
  }
  sound.Update(DecodeInto(TakeUntil(&text, "?"), &url.path));
  sound.Update(ParseOptions(text, &url));
  if (!sound.ok()) return sound;
  return url;
}

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet
