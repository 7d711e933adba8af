// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/backends/misplaced_password.h"

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "src/internal/strings.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

bool HasMisplacedPassword(std::string_view url) {
  const std::string text = absl::AsciiStrToLower(Sv(url));
  const size_t query = text.find('?');
  // The path of an SQLite file may contain any text, so only the options of
  // such a URL are searched.
  const bool names_file = absl::StartsWith(text, "sqlite:");
  for (const char* const word : {"password=", "pass=", "pwd="}) {
    for (size_t at = text.find(word, names_file ? query : 0); at != text.npos;
         at = text.find(word, at + 1)) {
      const size_t before =
          text.find_last_not_of("abcdefghijklmnopqrstuvwxyz_", at);
      if (before == text.npos) return true;
      const bool starts_option =
          before == query || (before > query && text[before] == '&');
      if (!starts_option && absl::StrContains("?&;,/# ", text[before]))
        return true;
    }
  }
  return false;
}

std::string AdviceOnUrl(std::string_view text) {
  const std::string lower = absl::AsciiStrToLower(Sv(text));
  const auto has = [&](const char* part) {
    return absl::StrContains(lower, part);
  };
  if (absl::StartsWith(lower, "jdbc:sqlite:"))
    return "for a JDBC string, write sqlite:///PATH";
  if (absl::StartsWith(lower, "jdbc:m") || has("@tcp("))
    return "for MySQL or MariaDB, write "
           "mysql://USER:PASSWORD@HOST:PORT/DATABASE";
  if (absl::StartsWith(lower, "jdbc:"))
    return "for a JDBC string, write "
           "postgres://USER:PASSWORD@HOST:PORT/DATABASE";
  if (has(",password=") || has(",ssl=") || has(",abortconnect=")) {
    return "for a string of Azure or StackExchange.Redis, write "
           "rediss://:PASSWORD@HOST:PORT, and a '/' in the password as %2F";
  }
  if (has("://"))
    return "write SCHEME://USER:PASSWORD@HOST:PORT/PATH?NAME=VALUE&NAME=VALUE";
  if (has("host=") || has("server=") || has("dbname=")) {
    return "for PostgreSQL's keywords, write "
           "postgres://USER:PASSWORD@HOST:PORT/DATABASE";
  }
  return "write for example zk://HOST:PORT,HOST:PORT/BASE for ZooKeeper, "
         "redis://HOST:PORT, etcd://HOST:PORT or sqlite:///PATH";
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
