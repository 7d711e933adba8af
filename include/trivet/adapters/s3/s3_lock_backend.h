// SPDX-License-Identifier: Apache-2.0
//
// S3LockBackend: leases in an S3-compatible bucket with conditional writes.
//
//   S3Options options;
//   options.bucket = "locks";
//   options.endpoint = "https://minio.internal:9000";
//   absl::StatusOr<std::unique_ptr<S3LockBackend>> backend =
//       S3LockBackend::Open(options, &executor);
//   if (!backend.ok()) return backend.status();
//
// Each lock is one object. The protocol is that of CasLockBackend: waiters
// poll, in no particular order. A ttl is 1 s to 1 year. Some servers ignore the
// conditions of a write, so the backend probes the server before its first
// write, which takes 0.3 s. It is tested on MinIO, and not on Amazon S3.
//
// Fence strength: kMonotonic, also if an older version of an object is
// restored. Never delete an object that is held. src/manual/stores/s3.md has
// the limits.
//
// Errors:
//   kInvalidArgument     A name or ttl is out of range, the region is wrong, or
//                        the server is no S3 server.
//   kUnavailable         The server is unreachable, busy or did not reply.
//   kUnauthenticated     The server rejects the credentials.
//   kPermissionDenied    A right is missing; the message names it.
//   kNotFound            The bucket does not exist.
//   kDataLoss            The object is not trivet's, or has more than 4 MiB.
//   kUnimplemented       The server failed the probe.
//   kFailedPrecondition  The call was made in a forked child.
// For one minute, a request that has worked before reports kUnavailable in
// place of kUnauthenticated, kPermissionDenied and kNotFound.
//
// Thread safety: thread-safe. Callbacks run on one of the backend's threads or
// inside the call. They must not block or destroy the backend.

#ifndef TRIVET_ADAPTERS_S3_S3_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_S3_S3_LOCK_BACKEND_H_

#include <memory>

#include "absl/status/statusor.h"
#include "trivet/adapters/s3/s3_options.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT S3LockBackend : public LockBackend {
 public:
  // Does not connect; the first request reports connection errors. `executor`
  // supplies the clock, and must outlive the backend. The destructor waits for
  // the requests in flight, and fails the others with kUnavailable.
  //   kInvalidArgument  An option or one of its files is invalid, or there are
  //                     no credentials.
  static absl::StatusOr<std::unique_ptr<S3LockBackend>> Open(
      const S3Options& options, Executor* executor);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_S3_S3_LOCK_BACKEND_H_
