// SPDX-License-Identifier: Apache-2.0
//
// S3Probe: tests once that a server honours the conditions of a write. Some
// servers ignore them, and others check them only before they read the body.
// Both would let two clients hold one lock.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_S3_S3_PROBE_H_
#define TRIVET_SRC_ADAPTERS_S3_S3_PROBE_H_

#include <optional>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "src/io/http_client.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class S3Probe {
 public:
  // Probes on the object "_probe", unless there is a verdict. kUnimplemented is
  // the verdict that the server is unfit. After other errors it probes again.
  absl::Status Check(HttpClient& http, const S3Options& options);

 private:
  absl::Mutex mu_;
  std::optional<absl::Status> verdict_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_S3_PROBE_H_
