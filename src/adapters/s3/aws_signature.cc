// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/aws_signature.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "src/io/http_client.h"
#include "src/store/object_session.h"
#include "trivet/adapters/s3/s3_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Halves = std::pair<std::string, std::string>;

Halves SplitOnce(const std::string& text, const char* separator) {
  return absl::StrSplit(text, absl::MaxSplits(separator, 1));
}

std::string HmacSha256(const std::string& key, const std::string& text) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       reinterpret_cast<unsigned char*>(digest.data()), nullptr);
  return digest;
}

// Returns the sorted names of `headers`, and their canonical lines.
Halves CanonicalHeaders(const std::vector<std::string>& headers) {
  std::map<std::string, std::string> sorted;
  for (const std::string& header : headers) {
    const auto [name, value] = SplitOnce(header, ": ");
    sorted[absl::AsciiStrToLower(name)] = value;
  }
  std::string names;
  std::string lines;
  for (const auto& [name, value] : sorted) {
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
    absl::StrAppend(&lines, name, ":", value, "\n");
  }
  return {names, lines};
}

}  // namespace

void SignForS3(const S3Credentials& credentials, const std::string& region,
               const std::string& base, absl::Time now, HttpRequest* request) {
  const auto [host, target] =
      SplitOnce(SplitOnce(base, "://").second + request->path, "/");
  const auto [path, query] = SplitOnce(target, "?");
  const std::string time =
      absl::FormatTime("%Y%m%dT%H%M%SZ", now, absl::UTCTimeZone());
  const std::string body_hash = Sha256Hex(request->body);
  std::vector<std::string>& headers = request->headers;
  // A proxy may drop the scheme's own port.
  const char* const port = absl::StartsWith(base, "https:") ? ":443" : ":80";
  headers.push_back(absl::StrCat("Host: ", absl::StripSuffix(host, port)));
  headers.push_back("x-amz-date: " + time);
  headers.push_back("x-amz-content-sha256: " + body_hash);
  if (!credentials.session_token.empty())
    headers.push_back("x-amz-security-token: " + credentials.session_token);

  const auto [names, lines] = CanonicalHeaders(headers);
  const std::string canonical =
      absl::StrCat(request->method, "\n/", path, "\n", query, "\n", lines, "\n",
                   names, "\n", body_hash);
  const std::string day = time.substr(0, time.find('T'));
  const std::string scope = absl::StrCat(day, "/", region, "/s3/aws4_request");
  std::string key = "AWS4" + credentials.secret_access_key;
  for (const char* const part :
       {day.c_str(), region.c_str(), "s3", "aws4_request"})
    key = HmacSha256(key, part);
  const std::string signature =
      HmacSha256(key, absl::StrCat("AWS4-HMAC-SHA256\n", time, "\n", scope,
                                   "\n", Sha256Hex(canonical)));
  headers.push_back(absl::StrCat(
      "Authorization: AWS4-HMAC-SHA256 Credential=", credentials.access_key_id,
      "/", scope, ", SignedHeaders=", names,
      ", Signature=", absl::BytesToHexString(signature)));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
