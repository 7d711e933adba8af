// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/s3/s3_probe.h"

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/s3/s3_requests.h"
#include "src/internal/mutex_lock.h"
#include "src/internal/random.h"
#include "src/io/background_thread.h"
#include "src/io/http_client.h"
#include "trivet/adapters/s3/s3_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr char kProbeName[] = "_probe";

// Returns whether the server accepted the write.
absl::StatusOr<bool> TryWrite(HttpClient& http, const S3Options& options,
                              const std::string& etag,
                              absl::Duration body_delay = {}) {
  HttpRequest request = ConditionalPut(kProbeName, etag, UniqueId());
  request.body_delay = body_delay;
  const auto reply = SendToS3(http, options, std::move(request));
  if (!reply.ok()) return reply.status();
  if (reply->status != 200 && reply->status != 409 && reply->status != 412)
    return S3Error(*reply);
  return reply->status == 200;
}

absl::Status Unfit(const char* fault) {
  return absl::UnimplementedError(absl::StrCat(
      "the server ", fault,
      ", so two clients could hold one lock; use a server with conditional "
      "writes, such as MinIO"));
}

// Other processes probe the same object, so a race may have no winner.
absl::Status Race(HttpClient& http, const S3Options& options,
                  const std::string& etag) {
  absl::StatusOr<bool> second;
  BackgroundThread thread;
  absl::Status started = thread.Start([&] {
    HttpClient other(http.target());
    second = TryWrite(other, options, etag, absl::Milliseconds(300));
  });
  if (!started.ok()) return started;
  const auto first = TryWrite(http, options, etag, absl::Milliseconds(150));
  thread.Join();
  if (!first.ok()) return first.status();
  if (!second.ok()) return second.status();
  return *first && *second ? Unfit("lets two racing conditional writes win")
                           : absl::OkStatus();
}

absl::Status Probe(HttpClient& http, const S3Options& options) {
  absl::StatusOr<bool> written = TryWrite(http, options, "");
  if (!written.ok()) return written.status();
  written = TryWrite(http, options, "");
  if (!written.ok()) return written.status();
  if (*written) return Unfit("ignores If-None-Match");
  written = TryWrite(http, options, "\"" + UniqueId() + "\"");
  if (!written.ok()) return written.status();
  if (*written) return Unfit("ignores If-Match");
  const auto read = SendToS3(http, options, {"GET", kProbeName});
  if (!read.ok()) return read.status();
  return read->status == 200 ? Race(http, options, read->etag) : S3Error(*read);
}

}  // namespace

absl::Status S3Probe::Check(HttpClient& http, const S3Options& options) {
  const MutexLock lock(&mu_);
  if (verdict_.has_value()) return *verdict_;
  absl::Status result = Probe(http, options);
  if (result.ok() || absl::IsUnimplemented(result)) verdict_ = result;
  return result;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
