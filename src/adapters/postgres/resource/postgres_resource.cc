// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/postgres/postgres_resource.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/postgres/postgres_target.h"
#include "src/adapters/postgres/resource/postgres_branch_threads.h"
#include "src/adapters/postgres/resource/postgres_fenced_connection.h"
#include "src/adapters/postgres/resource/postgres_markers.h"
#include "src/adapters/postgres/resource/postgres_resource_statements.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "src/txn/audit/markers.h"
#include "trivet/adapters/postgres/postgres_options.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

class PostgresResourceImpl final : public PostgresResource, Markers, ForkGuard {
 public:
  explicit PostgresResourceImpl(std::shared_ptr<PostgresBranchThreads> threads)
      : threads_(threads.get()), owned_(std::move(threads)) {}

  absl::StatusOr<Identity> Identify(const std::string& participant) override {
    if (IsForked()) return CheckNotForked();
    return PostgresFencedConnection(threads_->server()).Identify(participant);
  }

  absl::StatusOr<RepairAccess> OpenForRepair(
      const std::string& participant) override {
    if (IsForked()) return CheckNotForked();
    return OpenPostgresForRepair(threads_->server()->target, participant);
  }

  absl::Status Fence(const std::string& participant, Epoch epoch) override {
    if (IsForked()) return CheckNotForked();
    const std::optional<std::vector<TxnId>> waivers = TakeWaivers(epoch);
    return threads_->SetTerm(
        PostgresFencedConnection(threads_->server())
            .Fence(participant, epoch, waivers ? &*waivers : nullptr));
  }

  absl::Status JoinDatabases(const std::string& database) override {
    if (IsForked()) return CheckNotForked();
    return threads_->SetTerm(
        PostgresFencedConnection(threads_->server()).JoinDatabases(database));
  }

  void Prepare(const TxnId& id, std::string work,
               ResourceDone<Vote> done) override {
    PrepareOnce(id, {"", std::move(work), /*stores_refusal=*/false},
                std::move(done));
  }

  void PrepareOnce(const TxnId& id, KeyedWork request,
                   ResourceDone<Vote> done) override {
    if (IsForked()) return std::move(done)(VoteRetry(CheckNotForked()));
    threads_->Prepare({id, std::move(request.key), TraceOfBranch(id)},
                      std::move(request.work), request.stores_refusal,
                      std::move(done));
  }

  void InterruptAbortedBranch(const TxnId& id) override {
    if (!IsForked()) threads_->Interrupt(id);
  }

  void Apply(const TxnId& id, Decision decision, std::string /*work*/,
             ResourceDone<absl::Status> done) override {
    if (IsForked()) return std::move(done)(CheckNotForked());
    threads_->Apply(id, decision, std::move(done));
  }

  void ListPrepared(
      ResourceDone<absl::StatusOr<std::vector<TxnId>>> done) override {
    if (IsForked()) return std::move(done)(CheckNotForked());
    threads_->Post([threads = threads_, reply = std::move(done)](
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
    threads_->Post([request = std::move(key), reply = std::move(done)](
                       PostgresResourceStatements& branches,
                       const PostgresTerm& term) mutable {
      std::move(reply)(branches.FindKey(term, request));
    });
  }

  void Audit(const std::string& coordinator, AuditRequest request,
             ResourceDone<absl::StatusOr<AuditResult>> done) override {
    if (IsForked()) return std::move(done)(CheckNotForked());
    threads_->Post(
        [coordinator, asked = std::move(request), reply = std::move(done)](
            PostgresResourceStatements& branches,
            const PostgresTerm& term) mutable {
          std::move(reply)(branches.Audit(term, coordinator, asked));
        });
  }

  std::vector<std::string> SafetyWarnings() const override {
    if (IsForked()) return {};
    std::vector<std::string> warnings = threads_->watch().Warnings();
    PostgresServerState* const server = threads_->server();
    for (std::string& text : server->target.watch->Warnings())
      warnings.push_back(std::move(text));
    const MutexLock lock(&server->mu);
    for (const auto& [concern, text] : server->warnings) {
      if (!text.empty()) warnings.push_back(text);
    }
    return warnings;
  }

 private:
  Markers* markers() override { return this; }

  // Deletes some expired rows now, and the rest between other calls.
  static void Sweep(PostgresBranchThreads* threads,
                    PostgresResourceStatements& branches,
                    const PostgresTerm& term) {
    const absl::StatusOr<bool> has_more =
        branches.DeleteExpired(term, threads->expiry());
    threads->server()->Warn(PostgresServerState::kSweep,
                            SweepWarning(has_more.status()));
    if (!has_more.value_or(false)) return;
    threads->Post(
        [threads](PostgresResourceStatements& next, const PostgresTerm& then) {
          Sweep(threads, next, then);
        });
  }

  // The methods use this pointer, because a callback may call them while
  // `owned_` is being destroyed.
  PostgresBranchThreads* const threads_;
  const std::shared_ptr<PostgresBranchThreads> owned_;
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
  auto threads = internal::MakeForkSafe<internal::PostgresBranchThreads>(
      *std::move(target), std::move(work), options);
  status = threads->Start();
  if (!status.ok()) return status;
  return std::make_unique<internal::PostgresResourceImpl>(std::move(threads));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
