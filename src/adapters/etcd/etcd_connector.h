// SPDX-License-Identifier: Apache-2.0
//
// EtcdConnector: chooses the member that a client talks to, keeps the
// connection alive while it is idle, and moves on to another member when it
// fails.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_CONNECTOR_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_CONNECTOR_H_

#include <grpcpp/support/status.h>

#include <cstddef>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class EtcdConnector final : public PollLoop::Client {
 public:
  using Connected = absl::AnyInvocable<void(const absl::Status&) &&>;

  // `options` must outlive this. `calls` must be stopped before this is
  // destroyed.
  EtcdConnector(const EtcdOptions* options, EtcdCalls* calls);

  absl::Status Start() { return loop_.Start({this}); }

  // Fails every pending and later Connect with kUnavailable.
  void Stop();

  // Returns the connection for a request; null if Connect is needed first.
  std::shared_ptr<EtcdConnection> Use();

  // Calls `done` when there is a connection, or with the reason why not.
  void Connect(Connected done);

  // Stops using `connection` and ends its watches.
  void Drop(const EtcdConnection& connection);

  // The number of addresses of all endpoints, as last looked up.
  size_t address_count();

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  void KeepAlive(const std::shared_ptr<EtcdConnection>& connection);

  const std::vector<Endpoint> endpoints_;
  const absl::Duration timeout_;
  const EtcdOptions& options_;
  EtcdCalls* const calls_;

  absl::Mutex mu_;
  Dialer dialer_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<EtcdConnection> connection_ ABSL_GUARDED_BY(mu_);
  MonotonicTime keep_alive_at_ ABSL_GUARDED_BY(mu_);
  std::vector<Connected> waiting_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  PollLoop loop_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_CONNECTOR_H_
