// SPDX-License-Identifier: Apache-2.0
//
// The threads and queues of a PostgresResource.

#include "trivet/adapters/postgres/postgres_resource.h"

#include <array>
#include <condition_variable>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_resource_statements.h"
#include "src/databases/expiry_clock.h"
#include "src/databases/sql_votes.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/plain_mutex.h"
#include "src/internal/quoted.h"
#include "src/io/background_thread.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/databases/sql_session.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Threads with a connection each. Finishing has threads of its own, because a
// branch that waits for a row needs another branch to be finished.
class BranchThreads {
 public:
  using Call = absl::AnyInvocable<void(PostgresResourceStatements&,
                                       const PostgresTerm&)>;
  enum Lane { kPreparing, kFinishing };

  BranchThreads(PostgresTarget target, SqlWork work,
                PostgresResourceOptions options)
      : server_(std::move(target)),
        work_(std::move(work)),
        options_(options),
        expiry_(options.key_retention) {}

  ~BranchThreads() {
    {
      const PlainLock lock(&mu_);
      stopping_ = true;
    }
    for (Queue& queue : queues_) queue.wake.notify_all();
    threads_.clear();
  }

  absl::Status Start() {
    absl::Status status = PostgresFencedConnection(&server_).CreateTables();
    for (int i = 0; i <= 2 * options_.connections && status.ok(); ++i) {
      Queue* const queue =
          &queues_[i < options_.connections ? kPreparing : kFinishing];
      status = threads_.emplace_back().Start([this, queue] { Serve(queue); });
    }
    return status;
  }

  // The call belongs to the term that is current now, not when it runs.
  void Post(Lane lane, Call call) {
    const PlainLock lock(&mu_);
    queues_[lane].calls.emplace_back(std::move(call), term_);
    queues_[lane].wake.notify_one();
  }

  // Calls do not say whose they are, so an object serves one kind of host.
  absl::Status SetTerm(absl::StatusOr<PostgresTerm> term) {
    if (!term.ok()) return term.status();
    const PlainLock lock(&mu_);
    if (term_.identity.epoch != 0 && term_.participant != term->participant &&
        (term_.is_database || term->is_database)) {
      return absl::FailedPreconditionError("this PostgresResource belongs to " +
                                           Quoted(term_.participant, 200) +
                                           "; open another one");
    }
    term_ = *std::move(term);
    return absl::OkStatus();
  }

  PostgresServerState* server() { return &server_; }
  ExpiryClock* expiry() { return &expiry_; }
  const PostgresResourceOptions& options() const { return options_; }

 private:
  struct Queue {
    std::deque<std::pair<Call, PostgresTerm>> calls;
    std::condition_variable wake;
  };

  void Serve(Queue* queue) {
    PostgresResourceStatements branches(&server_, &work_, &options_);
    while (auto next = Take(queue)) next->first(branches, next->second);
  }

  std::optional<std::pair<Call, PostgresTerm>> Take(Queue* queue) {
    const PlainLock lock(&mu_);
    while (queue->calls.empty() && !stopping_) lock.Wait(&queue->wake);
    if (stopping_) return std::nullopt;
    auto next = std::move(queue->calls.front());
    queue->calls.pop_front();
    return next;
  }

  PostgresServerState server_;
  const SqlWork work_;
  const PostgresResourceOptions options_;
  ExpiryClock expiry_;

  PlainMutex mu_;
  PostgresTerm term_ ABSL_GUARDED_BY(mu_);
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::array<Queue, 2> queues_;  // Their calls are guarded by mu_.
  std::deque<BackgroundThread> threads_;
};

class PostgresResourceImpl final : public PostgresResource, ForkGuard {
 public:
  explicit PostgresResourceImpl(std::shared_ptr<BranchThreads> threads)
      : threads_(threads.get()), owned_(std::move(threads)) {}

  absl::StatusOr<Identity> Identify(const std::string& participant) override {
    if (IsForked()) return CheckNotForked();
    return PostgresFencedConnection(threads_->server()).Identify(participant);
  }

  absl::Status Fence(const std::string& participant, Epoch epoch) override {
    if (IsForked()) return CheckNotForked();
    return threads_->SetTerm(PostgresFencedConnection(threads_->server())
                                 .Fence(participant, epoch, nullptr));
  }

  absl::Status FenceWithMarkers(const std::string& participant, Epoch epoch,
                                const std::vector<TxnId>& waivers) override {
    if (IsForked()) return CheckNotForked();
    return threads_->SetTerm(PostgresFencedConnection(threads_->server())
                                 .Fence(participant, epoch, &waivers));
  }

  absl::Status JoinDatabases(const std::string& database) override {
    if (IsForked()) return CheckNotForked();
    return threads_->SetTerm(
        PostgresFencedConnection(threads_->server()).JoinDatabases(database));
  }

  void Prepare(const TxnId& id, std::string work,
               ResourceDone<Vote> done) override {
    PrepareOnce(id, "", std::move(work), std::move(done));
  }

  void PrepareOnce(const TxnId& id, std::string key, std::string work,
                   ResourceDone<Vote> done) override {
    if (IsForked()) return std::move(done)(VoteRetry(CheckNotForked()));
    const absl::Duration patience = threads_->options().statement_timeout;
    threads_->Post(
        BranchThreads::kPreparing,
        [id, patience, since = PollLoop::Now(), request = std::move(key),
         bytes = std::move(work),
         reply = std::move(done)](PostgresResourceStatements& branches,
                                  const PostgresTerm& term) mutable {
          // Its transaction has probably timed out. Running it would keep the
          // queue full of such branches.
          if (PollLoop::Now() - since > patience) {
            return std::move(reply)(
                {Vote::kNo, "no connection to PostgreSQL was free for " +
                                absl::FormatDuration(patience)});
          }
          std::move(reply)(branches.Prepare(term, id, request, bytes));
        });
  }

  void Apply(const TxnId& id, Decision decision, std::string /*work*/,
             ResourceDone<absl::Status> done) override {
    if (IsForked()) return std::move(done)(CheckNotForked());
    threads_->Post(BranchThreads::kFinishing,
                   [id, decision, reply = std::move(done)](
                       PostgresResourceStatements& branches,
                       const PostgresTerm& term) mutable {
                     std::move(reply)(branches.Finish(term, id, decision));
                   });
  }

  void ListPrepared(
      ResourceDone<absl::StatusOr<std::vector<TxnId>>> done) override {
    if (IsForked()) return std::move(done)(CheckNotForked());
    threads_->Post(BranchThreads::kFinishing,
                   [threads = threads_, reply = std::move(done)](
                       PostgresResourceStatements& branches,
                       const PostgresTerm& term) mutable {
                     Sweep(threads, branches, term);
                     std::move(reply)(branches.List(term));
                   });
  }

  void FindKey(
      std::string key,
      ResourceDone<absl::StatusOr<std::optional<std::string>>> done) override {
    if (IsForked()) return std::move(done)(CheckNotForked());
    threads_->Post(BranchThreads::kFinishing,
                   [request = std::move(key), reply = std::move(done)](
                       PostgresResourceStatements& branches,
                       const PostgresTerm& term) mutable {
                     std::move(reply)(branches.FindKey(term, request));
                   });
  }

  void Audit(const std::string& coordinator, AuditRequest request,
             ResourceDone<absl::StatusOr<AuditResult>> done) override {
    if (IsForked()) return std::move(done)(CheckNotForked());
    threads_->Post(
        BranchThreads::kFinishing,
        [coordinator, asked = std::move(request), reply = std::move(done)](
            PostgresResourceStatements& branches,
            const PostgresTerm& term) mutable {
          std::move(reply)(branches.Audit(term, coordinator, asked));
        });
  }

  std::vector<std::string> SafetyWarnings() const override {
    std::vector<std::string> warnings;
    if (IsForked()) return warnings;
    PostgresServerState* const server = threads_->server();
    const PlainLock lock(&server->mu);
    for (const auto& [concern, text] : server->warnings) {
      if (!text.empty()) warnings.push_back(text);
    }
    return warnings;
  }

 private:
  // Deletes some expired rows now, and the rest between other calls.
  static void Sweep(BranchThreads* threads,
                    PostgresResourceStatements& branches,
                    const PostgresTerm& term) {
    const absl::StatusOr<bool> has_more =
        branches.DeleteExpired(term, threads->expiry());
    threads->server()->Warn(PostgresServerState::kSweep,
                            SweepWarning(has_more.status()));
    if (!has_more.value_or(false)) return;
    threads->Post(
        BranchThreads::kFinishing,
        [threads](PostgresResourceStatements& next, const PostgresTerm& then) {
          Sweep(threads, next, then);
        });
  }

  // A callback may call this object while `owned_` is being destroyed.
  BranchThreads* const threads_;
  const std::shared_ptr<BranchThreads> owned_;
};

}  // namespace
}  // namespace internal

absl::StatusOr<std::unique_ptr<PostgresResource>> PostgresResource::Open(
    const PostgresOptions& server, SqlWork work,
    PostgresResourceOptions options) {
  if (work == nullptr)
    return absl::InvalidArgumentError("work is empty; pass a function");
  absl::Status status = internal::CheckFields(
      "PostgresResourceOptions",
      {internal::CheckLimit("connections", options.connections, 1, 256),
       internal::CheckDuration("lock_timeout", options.lock_timeout,
                               absl::Milliseconds(2), absl::Hours(1)),
       internal::CheckDuration("statement_timeout", options.statement_timeout,
                               absl::Milliseconds(1), absl::Hours(1)),
       internal::CheckKeyRetention(options.key_retention)});
  if (!status.ok()) return status;
  auto target = internal::PostgresTargetOf(server);
  if (!target.ok()) return target.status();
  auto threads = internal::MakeForkSafe<internal::BranchThreads>(
      *std::move(target), std::move(work), options);
  status = threads->Start();
  if (!status.ok()) return status;
  return std::make_unique<internal::PostgresResourceImpl>(std::move(threads));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
