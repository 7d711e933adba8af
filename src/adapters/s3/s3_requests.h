// SPDX-License-Identifier: Apache-2.0
//
// Signed requests for the objects below one prefix, and their errors.

#ifndef TRIVET_SRC_ADAPTERS_S3_S3_REQUESTS_H_
#define TRIVET_SRC_ADAPTERS_S3_S3_REQUESTS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/io/http_client.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Writes `name` if its ETag is `etag`; or, if that is empty, if it does not
// exist.
absl::StatusOr<HttpReply> PutIf(HttpClient& http, const S3Options& options,
                                const std::string& name,
                                const std::string& etag, std::string body,
                                absl::Duration body_delay = {});

// Puts the prefix before the request's path, signs it and sends it. A reply of
// 200 has an ETag that can serve as a condition. Repeats the request a few
// times after 409, 429, SlowDown or InternalError, which all say that the
// server is busy, and not that a condition failed.
absl::StatusOr<HttpReply> SendToS3(HttpClient& http, const S3Options& options,
                                   HttpRequest request);

struct S3Page {
  std::vector<std::string> names;  // May be empty although more pages follow.
  std::string next;                // The next page's token; "" at the end.
};

// Lists one page of the names in `folder`. `token` is "" for the first page.
absl::StatusOr<S3Page> ListS3Folder(HttpClient& http, const S3Options& options,
                                    const std::string& folder,
                                    const std::string& token);

// A missing bucket is a 404 too, but does not count.
bool IsNoSuchKey(const HttpReply& reply);

absl::Status S3Error(const HttpReply& reply);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_S3_REQUESTS_H_
