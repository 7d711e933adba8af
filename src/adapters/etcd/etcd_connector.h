// SPDX-License-Identifier: Apache-2.0
//
// EtcdConnector: chooses the member that a client talks to, keeps the
// connection alive while it is idle, and moves on to another member when it
// fails.
//
// Where there is a choice, a member must first answer a probe. That passes over
// one that hangs, has no leader, is a learner or is in another cluster.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_CONNECTOR_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_CONNECTOR_H_

#include <grpcpp/support/status.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/adapters/etcd/etcd_cluster_choice.h"
#include "src/internal/mutex.h"
#include "src/io/answer_timeout.h"
#include "src/io/dialer.h"
#include "src/io/endpoint.h"
#include "src/io/poll_loop.h"
#include "src/store/skipped_checks.h"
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
  void Drop(const EtcdConnection& connection, const absl::Status& why);

  // Reports a successful request.
  void OnAnswer(const EtcdConnection& connection);

  uint64_t progress() const { return loop_.progress().count(); }

  // How long a request that is sent now may take.
  absl::Duration timeout();
  void ShortenTimeout(absl::Duration limit);

  // The number of addresses of all endpoints, as last looked up.
  size_t address_count();

  // See LockBackend::SafetyWarnings.
  std::vector<std::string> warnings() const;

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  std::shared_ptr<EtcdConnection> Dial(MonotonicTime now, absl::Status* error)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Probe(const std::shared_ptr<EtcdConnection>& connection,
             absl::Duration patience);
  void ProbeByLogin(const std::shared_ptr<EtcdConnection>& connection);
  void OnProbe(const EtcdConnection& connection, const grpc::Status& status,
               const std::string& bytes);
  void KeepAlive(const std::shared_ptr<EtcdConnection>& connection);

  const std::vector<Endpoint> endpoints_;
  const absl::Duration timeout_;
  const EtcdOptions& options_;
  EtcdCalls* const calls_;

  SkippedChecks skipped_;
  Mutex mu_;
  Dialer dialer_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<EtcdConnection> connection_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<EtcdConnection> probed_
      ABSL_GUARDED_BY(mu_);  // Not yet used.
  bool is_established_ ABSL_GUARDED_BY(mu_) = false;
  EtcdClusterChoice cluster_ ABSL_GUARDED_BY(mu_){endpoints_.size()};
  MonotonicTime choose_at_ ABSL_GUARDED_BY(mu_);  // While cluster_ is open.
  AnswerTimeout answer_timeout_ ABSL_GUARDED_BY(mu_){timeout_};
  MonotonicTime keep_alive_at_ ABSL_GUARDED_BY(mu_);
  std::vector<Connected> waiting_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  PollLoop loop_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_CONNECTOR_H_
