// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/s3_requests.h"

#include <openssl/evp.h>

#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/adapters/s3/aws_credentials.h"
#include "src/adapters/s3/aws_signature.h"
#include "src/adapters/s3/s3_settings.h"
#include "src/adapters/s3/xml_field.h"
#include "src/internal/backoff.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/io/http_client.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/s3/s3_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Other fields of an error can repeat the credentials, so the body is never
// shown whole.
std::string ErrorField(const HttpReply& reply, const std::string& name) {
  return absl::CHexEscape(XmlField(reply.body, name).substr(0, 300));
}

std::string FullKey(const S3Options& options, const std::string& name) {
  return options.prefix.empty() ? name : options.prefix + "/" + name;
}

absl::StatusOr<HttpReply> SignAndSend(HttpClient& http,
                                      const S3Options& options,
                                      HttpRequest request) {
  const absl::StatusOr<S3Credentials> credentials = LoadS3Credentials(options);
  if (!credentials.ok()) return credentials.status();
  SignForS3(*credentials, options.region, http.target()->base, SigningTime(),
            &request);
  absl::StatusOr<HttpReply> reply = http.Send(request);
  were_credentials_refused =
      reply.ok() && (reply->status == 400 || reply->status == 403);
  return reply;
}

// Returns the first pause before a repeat, or 0 if `reply` asks for none.
absl::Duration FirstPauseAfter(const HttpReply& reply) {
  if (reply.was_repeated || reply.retry_after > HttpClient::kPauseInLaneMax)
    return absl::ZeroDuration();
  if (reply.status == 409) return absl::Milliseconds(20);
  // Some providers allow one write a second for each object.
  if (reply.status == 429) return absl::Milliseconds(400);
  const std::string code = ErrorField(reply, "Code");
  const bool is_busy =
      (reply.status == 503 && absl::StartsWith(code, "SlowDown")) ||
      (reply.status == 500 && code == "InternalError");
  return absl::Milliseconds(is_busy ? 100 : 0);
}

absl::StatusOr<HttpReply> SendSigned(HttpClient& http, const S3Options& options,
                                     const HttpRequest& request) {
  constexpr uint32_t kRepeatsMax = 4;
  bool may_be_applied = false;
  for (uint32_t repeats = 0;; ++repeats) {
    absl::StatusOr<HttpReply> reply = SignAndSend(http, options, request);
    if (!reply.ok()) return reply;
    const absl::Duration first = FirstPauseAfter(*reply);
    if (first == absl::ZeroDuration() || repeats == kRepeatsMax) {
      reply->was_repeated = reply->was_repeated || may_be_applied;
      return reply;
    }
    may_be_applied = may_be_applied || reply->status >= 500;
    if (reply->retry_after > absl::ZeroDuration()) continue;  // Send waits.
    PollLoop::Pause(BackoffDelay(first, first + absl::Milliseconds(400),
                                 repeats, RandomSeed()));
  }
}

// A bucket with Object Lock demands a checksum. Every provider knows MD5, but
// OpenSSL lacks it in FIPS mode.
std::string ChecksumHeader(const std::string& body) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest = {};
  unsigned size = 0;
  const auto hash = [&](const EVP_MD* kind) {
    return EVP_Digest(body.data(), body.size(), digest.data(), &size, kind,
                      nullptr) == 1;
  };
  const bool has_md5 = hash(EVP_md5());
  if (!has_md5) hash(EVP_sha256());
  return (has_md5 ? "Content-MD5: " : "x-amz-checksum-sha256: ") +
         absl::Base64Escape(std::string(digest.begin(), digest.begin() + size));
}

}  // namespace

absl::StatusOr<HttpReply> PutIf(HttpClient& http, const S3Options& options,
                                const std::string& name,
                                const std::string& etag, std::string body,
                                absl::Duration body_delay) {
  HttpRequest request = {"PUT", name, std::move(body)};
  request.body_delay = body_delay;
  request.headers = {etag.empty() ? "If-None-Match: *" : "If-Match: " + etag,
                     "Content-Type: application/octet-stream",
                     ChecksumHeader(request.body)};
  const std::string encryption = "x-amz-server-side-encryption";
  if (!options.server_side_encryption.empty())
    request.headers.push_back(encryption + ": " +
                              options.server_side_encryption);
  if (!options.kms_key_id.empty())
    request.headers.push_back(encryption +
                              "-aws-kms-key-id: " + options.kms_key_id);
  return SendToS3(http, options, std::move(request));
}

absl::StatusOr<HttpReply> SendToS3(HttpClient& http, const S3Options& options,
                                   HttpRequest request) {
  // The path is signed as it is, so it must be escaped as S3 does.
  request.path =
      "/" + absl::StrReplaceAll(PercentEncoded(FullKey(options, request.path)),
                                {{"%2F", "/"}});
  absl::StatusOr<HttpReply> reply = SendSigned(http, options, request);
  if (!reply.ok() || reply->status != 200) return reply;
  if (reply->etag.empty() || !FitsHttpHeader(reply->etag) ||
      absl::StartsWith(reply->etag, "W/")) {
    return absl::UnimplementedError(
        "the reply has no strong ETag; check the endpoint, and that no proxy "
        "compresses replies");
  }
  return reply;
}

absl::StatusOr<S3Page> ListS3Folder(HttpClient& http, const S3Options& options,
                                    const std::string& folder,
                                    const std::string& token) {
  const std::string prefix = FullKey(options, folder);
  // The query is signed as it is, so it must be sorted and escaped.
  std::string query = "list-type=2&prefix=" + PercentEncoded(prefix);
  if (!token.empty())
    query = "continuation-token=" + PercentEncoded(token) + "&" + query;
  const absl::StatusOr<HttpReply> reply =
      SendSigned(http, options, {"GET", "/?" + query});
  if (!reply.ok()) return reply.status();
  if (reply->status != 200 ||
      !absl::StrContains(reply->body, "<ListBucketResult"))
    return S3Error(*reply);
  S3Page page;
  for (const auto object : absl::StrSplit(reply->body, "<Contents>")) {
    const std::string key = XmlField(std::string(object), "Key");
    if (absl::StartsWith(key, prefix))
      page.names.push_back(key.substr(prefix.size()));
  }
  if (XmlField(reply->body, "IsTruncated") != "true") return page;
  page.next = XmlField(reply->body, "NextContinuationToken");
  if (!page.next.empty() && page.next != token) return page;
  return absl::UnimplementedError(
      "a truncated list has no new NextContinuationToken; the server must "
      "support ListObjectsV2");
}

bool IsNoSuchKey(const HttpReply& reply) {
  return reply.status == 404 && ErrorField(reply, "Code") == "NoSuchKey";
}

absl::Status S3Error(const HttpReply& reply) {
  const std::string code = ErrorField(reply, "Code");
  if (reply.status / 100 == 3 && !reply.region.empty()) {
    return HttpError(
        reply.status,
        absl::StrCat("the bucket is in the region ", Quoted(reply.region),
                     reply.status == 307
                         ? ", and its name is not yet known everywhere"
                         : "; set that region"));
  }
  if (code.empty() && reply.status / 100 == 3) return RedirectError(reply);
  if (code.empty() && (reply.status == 429 || reply.status / 100 == 5))
    return HttpError(reply.status,
                     "the server or a proxy is overloaded, full or down");
  if (code.empty()) {
    return HttpError(reply.status,
                     "the reply is not from S3; check the endpoint and its "
                     "scheme");
  }
  std::string detail = code + ": " + ErrorField(reply, "Message");
  if (code == "AccessDenied") {
    detail +=
        "; trivet needs s3:GetObject and s3:PutObject below its prefix, and "
        "s3:ListBucket on the bucket; a bucket policy may also demand the "
        "option server_side_encryption";
  }
  if (code == "NoSuchBucket") detail += "; check the name, or create it";
  if (code == "PermanentRedirect") detail += "; check the region";
  absl::Status error = HttpError(reply.status, detail);
  // S3 sends these with 400 or 403.
  if (code == "RequestTimeout" || absl::StrContains(code, "Throttl"))
    return absl::UnavailableError(error.message());
  if (code == "ExpiredToken" || code == "InvalidToken" ||
      code == "InvalidAccessKeyId" || code == "SignatureDoesNotMatch")
    return absl::UnauthenticatedError(error.message());
  return error;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
