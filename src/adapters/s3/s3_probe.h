// SPDX-License-Identifier: Apache-2.0
//
// S3Probe: tests once that a server honours the conditions of a write. Some
// servers ignore them, and others check them only before they read the body.
// Both would let two clients hold one lock.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_S3_S3_PROBE_H_
#define TRIVET_SRC_ADAPTERS_S3_S3_PROBE_H_

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/io/http_client.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class S3Probe {
 public:
  // Runs the test on the object "_probe", unless an earlier call has reached a
  // verdict. kUnimplemented is the verdict that the server is unfit. After any
  // other error, the next call repeats the test.
  absl::Status Check(HttpClient& http, const S3Options& options);

  // Returns `etag` as the server wants it in If-Match. REQUIRES: Check was OK.
  std::string Condition(const std::string& etag) const;

  // Returns how far the Date of a reply is ahead of the object's Last-Modified.
  // Writes the object, unless the probe has just done so. REQUIRES: Check was
  // OK.
  absl::StatusOr<absl::Duration> MeasureDateLead(
      HttpClient& http, const S3Options& options) const;

  // Returns the store's time at a reply with that Date. It makes requests only
  // if the probe has found the Date wrong. REQUIRES: Check was OK.
  absl::StatusOr<absl::Time> StoreTime(HttpClient& http,
                                       const S3Options& options,
                                       absl::Time date) const;

  // How far the Date was behind the store's clock during the probe, or 0.
  absl::Duration DateLag() const {
    return absl::Seconds(std::max<int64_t>(-date_lead_seconds_, 0));
  }

 private:
  absl::Status Probe(HttpClient& http, const S3Options& options);
  absl::Status NoteDateLead(const absl::StatusOr<HttpReply>& just_written);
  absl::StatusOr<HttpReply> Touch(HttpClient& http,
                                  const S3Options& options) const;

  Mutex mu_;
  std::optional<absl::Status> verdict_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> drops_quotes_{false};
  std::atomic<int64_t> date_lead_seconds_{0};
  MonotonicTime measured_at_ = MonotonicTime::InfinitePast();  // Set by Check.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_S3_PROBE_H_
