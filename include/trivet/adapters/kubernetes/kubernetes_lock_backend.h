// SPDX-License-Identifier: Apache-2.0
//
// KubernetesLockBackend: locks and leader election on Kubernetes Leases.
//
//   absl::StatusOr<std::unique_ptr<KubernetesLockBackend>> backend =
//       KubernetesLockBackend::Open({}, &executor);  // In a pod.
//   if (!backend.ok()) return backend.status();
//   auto client = LockClient::Create(&executor, backend->get(), "pod-7", {});
//
// Each lock is stored in the Lease object of the same name, so trivet and
// client-go's leader election can compete for the same lock. The client's
// account needs the verbs get, create and update on leases. As in
// CasLockBackend, every change of a lock is a compare-and-set. Waiters poll,
// and are served in no particular order. A ttl is 1 s to 1 year.
//
// Fencing tokens increase with each new holder (FenceStrength::kMonotonic),
// unless the cluster's etcd is restored from a backup. Never delete a Lease
// that is held. See src/manual/stores/kubernetes.md.
//
// Errors:
//   kInvalidArgument     A name or ttl is out of range, or the server is not a
//                        Kubernetes API server.
//   kUnavailable         The server is unreachable, busy or did not reply.
//   kUnauthenticated     The server rejects the token or the certificate.
//   kPermissionDenied    A verb is not granted; the message names it.
//   kNotFound            The namespace does not exist.
//   kDataLoss            The annotation in which trivet stores the lock's state
//                        is damaged, or a reply has more than 4 MiB.
//   kUnimplemented       The Lease has a spec.strategy, so the API server
//                        chooses its holder (coordinated leader election).
//   kFailedPrecondition  The call was made in a forked child.
// kUnauthenticated, kPermissionDenied and kNotFound can be temporary, as when
// credentials are rotated. If a request that used to succeed starts to fail
// with one of these codes, the backend reports kUnavailable for one minute, so
// that callers retry.
//
// Thread safety: thread-safe. Callbacks run on one of the backend's threads or
// inside the call. They must not block or destroy the backend.

#ifndef TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_LOCK_BACKEND_H_
#define TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_LOCK_BACKEND_H_

#include <memory>

#include "absl/status/statusor.h"
#include "trivet/adapters/kubernetes/kubernetes_options.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT KubernetesLockBackend : public LockBackend {
 public:
  // Creates a backend without connecting. The first request reports connection
  // errors. `executor` supplies the clock, and must outlive the backend. The
  // backend's destructor waits for the requests in flight, and fails the queued
  // requests with kUnavailable. Open fails with:
  //   kInvalidArgument  An option or one of its files is invalid, or there is
  //                     no `server` and the process is not in a pod.
  static absl::StatusOr<std::unique_ptr<KubernetesLockBackend>> Open(
      const KubernetesOptions& options, Executor* executor);
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_KUBERNETES_KUBERNETES_LOCK_BACKEND_H_
