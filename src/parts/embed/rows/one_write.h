// SPDX-License-Identifier: Apache-2.0
//
// OneWrite: one-phase commit for a *try* (one attempt of a request) that
// involves only this node's participant. One atomic write stores the rows and
// the idempotency key, so no vote, log record or row lock is needed.
//
// The try falls back to the coordinator's two-phase commit in three cases: the
// one-phase commit fails, the user's handler rejects the request, or the store
// already has the idempotency key. DESIGN.md has more, under "Local requests".
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_ONE_WRITE_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_ONE_WRITE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "src/parts/embed/core.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class OneWrite : private CoreUser {
 public:
  // `executor` must outlive `core`, and must not run any task after this
  // OneWrite is destroyed.
  OneWrite(std::shared_ptr<Core> core, Executor* executor,
           Coordinator* coordinator, Participant* participant,
           const HostOptions& options);
  ~OneWrite() { Close(); }

  // Like RoleAccess::Try, but commits in one write where possible.
  // REQUIRES: `options` has a valid key and a prepare_timeout.
  void RunTry(std::vector<Branch> branches, internal::RunOptions options,
              internal::RunDone done);

  // Passes all new attempts to the coordinator. Runs `done` once each earlier
  // attempt has completed or has fallen back to the coordinator.
  void Drain(Executor::Task done);

  using CoreUser::Close;

  // True if a TxnObserver or a debug log is set. Every try must then use
  // two-phase commit, because observers and debug logs report votes and
  // decisions, which a one-phase commit does not have.
  bool is_traced() const { return is_traced_; }

 private:
  class Request;
  struct Call {
    std::vector<Branch> branches;
    internal::RunOptions options;
    internal::RunDone done;
    MonotonicTime end = {};
    TxnId id = {};
    // True if an earlier attempt of the same request has already committed, so
    // that this attempt wrote nothing. Only the attempts of a Cluster set this
    // flag.
    bool is_repeat = false;
  };

  // Returns false if the attempt must use two-phase commit.
  bool Admit(Call* call);
  void Finish(Call call, absl::StatusOr<std::string> result);
  void Leave();

  Executor* const executor_;
  Coordinator* const coordinator_;
  Participant* const participant_;
  const std::string node_;
  const std::string id_name_;
  const RowWork work_;
  const bool is_traced_;
  const size_t bytes_max_;
  const size_t running_max_;

  internal::Mutex mu_;
  uint64_t sequence_ ABSL_GUARDED_BY(mu_) = 0;
  size_t running_ ABSL_GUARDED_BY(mu_) = 0;
  bool is_draining_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Executor::Task> drains_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_ONE_WRITE_H_
