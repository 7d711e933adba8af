// SPDX-License-Identifier: Apache-2.0
// Each call runs under a savepoint in a transaction of the worker. The call
// checks its epoch in that transaction, so the check is atomic with the change.
// DESIGN.md describes the tables.

#include "trivet/adapters/sqlite/sqlite_resource.h"

#include <sqlite3.h>

#include <atomic>
#include <chrono>
#include <climits>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/adapters/sqlite/resource/aborted_branches.h"
#include "src/adapters/sqlite/resource/slow_requests.h"
#include "src/adapters/sqlite/resource/sqlite_keys.h"
#include "src/adapters/sqlite/resource/sqlite_markers.h"
#include "src/adapters/sqlite/resource/sqlite_session.h"
#include "src/adapters/sqlite/tables.h"
#include "src/adapters/sqlite/worker.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/guarded.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/random.h"
#include "src/internal/status.h"
#include "src/internal/wait.h"
#include "src/parts/databases/resource/expiry_clock.h"
#include "src/parts/databases/resource/sql_markers.h"
#include "src/parts/databases/resource/sql_refusals.h"
#include "src/parts/databases/resource/sql_votes.h"
#include "src/txn/audit/markers.h"
#include "src/txn/audit/tally.h"
#include "trivet/host/log_store.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// A request with a key is rejected if it has been queued for this long, and
// counts as slow if it runs for this long. The value is half of the default
// CoordinatorOptions::prepare_timeout.
constexpr absl::Duration kPatience = absl::Milliseconds(2500);

absl::Status MakeResourceTables(SqliteConnection* database) {
  for (const auto& [table, columns] :
       {std::pair{
            "trivet_participant",
            "name BLOB PRIMARY KEY, id TEXT NOT NULL, epoch INTEGER NOT NULL"},
        {"trivet_branch",
         "txn BLOB PRIMARY KEY, key BLOB UNIQUE, work BLOB NOT NULL, result "
         "BLOB NOT NULL"},
        // A branch of release 0.7 or older has no row in this table.
        {"trivet_branch_time",
         "txn BLOB PRIMARY KEY, prepared INTEGER NOT NULL"},
        {"trivet_request",
         "key BLOB PRIMARY KEY, work BLOB NOT NULL, result BLOB NOT NULL, "
         "committed INTEGER NOT NULL"},
        {"trivet_refusal",
         "key BLOB PRIMARY KEY, work BLOB NOT NULL, code INTEGER NOT NULL, "
         "reason BLOB NOT NULL, refused INTEGER NOT NULL"},
        {"trivet_marker",
         "participant TEXT, coordinator TEXT, epoch INTEGER, sequence INTEGER, "
         "committed INTEGER NOT NULL, PRIMARY KEY (participant, coordinator, "
         "epoch, sequence)"},
        {"trivet_tally",
         "participant TEXT, coordinator TEXT, horizon_epoch INTEGER NOT NULL, "
         "horizon_sequence INTEGER NOT NULL, commits INTEGER, origin_epoch "
         "INTEGER NOT NULL, origin_sequence INTEGER NOT NULL, finding BLOB NOT "
         "NULL, PRIMARY KEY (participant, coordinator)"},
        {"trivet_term",
         "participant TEXT PRIMARY KEY, epoch INTEGER NOT NULL, clock "
         "INTEGER"}}) {
    absl::Status status = MakeTable(database, table, columns, 1);
    if (!status.ok()) return status;
  }
  absl::Status status = database->Execute(
      "CREATE INDEX IF NOT EXISTS trivet_request_by_age "
      "ON trivet_request (committed)");
  if (!status.ok()) return status;
  return database->Execute(
      "CREATE INDEX IF NOT EXISTS trivet_refusal_by_age "
      "ON trivet_refusal (refused)");
}

// Adds the participant's row if the file has none.
absl::StatusOr<Resource::Identity> IdentityIn(SqlSession& sql,
                                              const std::string& participant) {
  for (const auto& row :
       sql.Run("SELECT name, id, epoch FROM trivet_participant")) {
    if (row[0].text == participant)
      return Resource::Identity{row[1].text,
                                static_cast<Epoch>(OwnNumber(row[2]))};
    return absl::DataLossError(
        absl::StrCat("the file belongs to participant ", Quoted(row[0].text),
                     "; give each participant a file of its own, or free this "
                     "one with `trivet txn retire` or RetireParticipant"));
  }
  Resource::Identity identity = {UniqueId(), 0};
  sql.Run("INSERT INTO trivet_participant VALUES ($1, $2, 0)",
          {SqlValue::Blob(participant), identity.id});
  return identity;
}

absl::Status CheckEpochIn(SqlSession& sql, Epoch epoch) {
  if (epoch == 0) return NotFenced();
  const auto rows = sql.Run("SELECT epoch FROM trivet_participant");
  const bool is_current =
      !rows.empty() && static_cast<Epoch>(OwnNumber(rows[0][0])) == epoch;
  return is_current ? absl::OkStatus() : Deposed();
}

// Each call checks its deferred foreign keys itself, because at COMMIT, a
// violation would fail every call of the batch.
bool HasDeferredViolation(SqliteConnection* database) {
  int violations = 0;
  int unused = 0;
  sqlite3_db_status(database->handle(), SQLITE_DBSTATUS_DEFERRED_FKS,
                    &violations, &unused, /*resetFlg=*/0);
  return violations != 0;
}

class SqliteResourceImpl final : public SqliteResource, Markers {
 public:
  explicit SqliteResourceImpl(SqliteResourceOptions options)
      : options_(std::move(options)), expiry_(options_.key_retention) {}
  ~SqliteResourceImpl() override {
    if (worker_ != nullptr && !worker_->IsForked()) worker_->Stop();
  }

  absl::Status Start(const std::string& path) {
    auto worker = SqliteWorker::Open(
        path, SqliteWorker::Audience::kOwner, options_.file,
        [&](SqliteConnection* database) {
          path_ = sqlite3_db_filename(database->handle(), "main");
          absl::Status status = MakeResourceTables(database);
          if (!status.ok()) return status;
          // The schema script runs with foreign keys off, so a PRAGMA that
          // switches them off needs no warning.
          SqliteStatements statements(database->handle(), [this](bool is_on) {
            if (is_on) NotePragma(is_on);
          });
          status = statements.RunScript(options_.schema);
          SqliteSession sql(&statements);
          if (status.ok()) return CheckForeignKeysAreChosen(sql);
          if (absl::IsUnavailable(status)) return status;
          return absl::InvalidArgumentError(
              absl::StrCat("SqliteResourceOptions.schema: ", status.message()));
        },
        enforces_foreign_keys() ? "PRAGMA foreign_keys = ON" : nullptr);
    if (worker.ok()) worker_ = *worker;
    return worker.status();
  }

  absl::StatusOr<Identity> Identify(const std::string& participant) override {
    absl::StatusOr<Identity> identity = Await<Identity>(
        [&](SqlSession& sql) { return IdentityIn(sql, participant); });
    if (!identity.ok()) return identity;
    identity->place = path_;
    ResourceAccess::AnnounceMarkers(&*identity);
    return identity;
  }

  absl::StatusOr<RepairAccess> OpenForRepair(
      const std::string& participant) override {
    return OpenSqliteForRepair(path_, participant);
  }

  absl::Status Fence(const std::string& participant, Epoch epoch) override {
    const std::optional<std::vector<TxnId>> waivers = TakeWaivers(epoch);
    return BeginTerm(participant, epoch, waivers ? &*waivers : nullptr);
  }

  absl::Status JoinDatabases(const std::string& database) override {
    const auto joined =
        Await<bool>([&](SqlSession& sql) -> absl::StatusOr<bool> {
          const auto stored = IdentityIn(sql, ParticipantOf(database));
          if (!stored.ok())
            return absl::FailedPreconditionError(stored.status().message());
          sql.Run("UPDATE trivet_participant SET epoch = $1 WHERE epoch = 0",
                  {static_cast<int64_t>(kDatabaseEpoch)});
          return true;
        });
    if (joined.ok()) epoch_ = kDatabaseEpoch;
    return joined.status();
  }

  absl::Status Transact(SqlAction<SqlSession&> function) override {
    return Await<bool>([&](SqlSession& sql) {
             return Guarded([&]() -> absl::StatusOr<bool> {
               if (absl::Status ran = function(sql); !ran.ok()) return ran;
               absl::Status chosen = CheckForeignKeysAreChosen(sql);
               if (!chosen.ok()) return chosen;
               return true;
             });
           })
        .status();
  }

  void Prepare(const TxnId& id, std::string work,
               ResourceDone<Vote> done) override {
    PrepareOnce(id, {"", std::move(work), /*stores_refusal=*/false},
                std::move(done));
  }

  void PrepareOnce(const TxnId& id, KeyedWork request,
                   ResourceDone<Vote> done) override {
    if (!worker_->IsForked()) aborted_.Add(id);
    const Epoch epoch = epoch_;
    const bool stores_refusal = request.stores_refusal && !request.key.empty();
    const auto branch = std::make_shared<const Request>(
        Request{{id, std::move(request.key), TraceOfBranch(id)},
                SqlValue::Blob(std::move(request.work))});
    Add<Vote>(
        epoch,
        [this, branch,
         since = std::chrono::steady_clock::now()](SqliteSession& sql) {
          sql.set_context(branch->context);
          return Reserve(
              sql, branch->work,
              absl::FromChrono(std::chrono::steady_clock::now() - since));
        },
        [this, epoch, stores_refusal, branch,
         reply = std::move(done)](absl::StatusOr<Vote> reserved) mutable {
          Vote vote =
              reserved.ok() ? *std::move(reserved) : VoteNo(reserved.status());
          NoteVote(branch->context, vote);
          if (stores_refusal && IsRefusalOfWork(vote)) {
            StoreRefusal(epoch, branch, std::move(vote), std::move(reply));
          } else {
            std::move(reply)(std::move(vote));
          }
        });
  }

  void InterruptAbortedBranch(const TxnId& id) override {
    if (!worker_->IsForked()) aborted_.Abort(id);
  }

  void FindKey(
      std::string key,
      ResourceDone<absl::StatusOr<std::optional<std::string>>> done) override {
    Add<std::optional<std::string>>(
        epoch_,
        [request = SqlValue::Blob(std::move(key))](SqlSession& sql) {
          return SqliteKeys(&sql).FindResult(request);
        },
        std::move(done));
  }

  void Audit(const std::string& coordinator, AuditRequest request,
             ResourceDone<absl::StatusOr<AuditResult>> done) override {
    Add<AuditResult>(
        epoch_,
        [this, coordinator, asked = std::move(request)](
            SqlSession& sql) -> absl::StatusOr<AuditResult> {
          std::optional<SqlMarkers> markers = MarkersIn(sql);
          if (!markers.has_value()) return NotMarking();
          return RunAudit(coordinator, asked, markers->Of(coordinator));
        },
        std::move(done));
  }

  // The payload is read from the file, because the participant's log may lack
  // it.
  void Apply(const TxnId& id, Decision decision, std::string /*work*/,
             ResourceDone<absl::Status> done) override {
    Add<bool>(
        epoch_,
        [this, id, decision](SqliteSession& sql) -> absl::StatusOr<bool> {
          if (absl::Status status = Finish(sql, id, decision); !status.ok())
            return status;
          return true;
        },
        [this, id,
         reply = std::move(done)](const absl::StatusOr<bool>& applied) mutable {
          if (applied.ok()) {
            const MutexLock lock(&mu_);
            traces_.erase(id);
          }
          std::move(reply)(applied.status());
        });
  }

  void ListPrepared(
      ResourceDone<absl::StatusOr<std::vector<TxnId>>> done) override {
    Sweep(epoch_);
    Add<std::vector<TxnId>>(
        epoch_,
        [](SqlSession& sql) -> absl::StatusOr<std::vector<TxnId>> {
          std::vector<TxnId> ids;
          for (const auto& row : sql.Run("SELECT txn FROM trivet_branch")) {
            absl::StatusOr<TxnId> id = TxnId::Parse(row[0].text);
            if (!id.ok()) return WithContext("trivet_branch", id.status());
            ids.push_back(*std::move(id));
          }
          return ids;
        },
        std::move(done));
  }

  std::vector<std::string> SafetyWarnings() const override {
    std::vector<std::string> warnings = worker_->warnings();
    if (has_ignored_pragma_) {
      warnings.push_back(absl::StrCat(
          path_, ": PRAGMA foreign_keys has no effect, so foreign keys are ",
          enforces_foreign_keys() ? "" : "not ",
          "enforced; use SqliteResourceOptions.foreign_keys"));
    }
    if (worker_->IsForked()) return warnings;
    if (std::string slow = slow_.Warning(); !slow.empty())
      warnings.push_back(std::move(slow));
    const MutexLock lock(&mu_);
    if (!sweep_warning_.empty()) warnings.push_back(sweep_warning_);
    return warnings;
  }

 private:
  // The arguments of Prepare or PrepareOnce.
  struct Request {
    TxnContext context;
    SqlValue work;
  };

  Markers* markers() override { return this; }

  // `waivers` is null if the participant keeps no markers (the rows that record
  // its commits, for audits).
  absl::Status BeginTerm(const std::string& participant, Epoch epoch,
                         const std::vector<TxnId>* waivers) {
    const auto fenced =
        Await<bool>([&](SqlSession& sql) -> absl::StatusOr<bool> {
          const absl::StatusOr<Identity> stored = IdentityIn(sql, participant);
          if (!stored.ok()) return stored.status();
          if (stored->epoch >= epoch) return Deposed();
          sql.Run("UPDATE trivet_participant SET epoch = $1",
                  {static_cast<int64_t>(epoch)});
          // A file that release 0.7 has used can have times of finished
          // branches.
          sql.Run(
              "DELETE FROM trivet_branch_time WHERE txn NOT IN (SELECT txn "
              "FROM trivet_branch)");
          if (waivers == nullptr) return true;
          absl::Status status = SqlMarkers(&sql, &SqliteDialect(), participant)
                                    .BeginTerm(stored->epoch, epoch, *waivers);
          if (!status.ok()) return status;
          return true;
        });
    if (!fenced.ok()) return fenced.status();
    const MutexLock lock(&mu_);
    marking_for_ = waivers == nullptr ? "" : participant;
    // The traces are dropped, because another process may have finished their
    // branches.
    traces_.clear();
    epoch_ = epoch;
    return absl::OkStatus();
  }

  // Returns nullopt if the current term keeps no markers. Use it only in a call
  // whose epoch has been checked.
  std::optional<SqlMarkers> MarkersIn(SqlSession& sql) const {
    const MutexLock lock(&mu_);
    if (marking_for_.empty()) return std::nullopt;
    return SqlMarkers(&sql, &SqliteDialect(), marking_for_);
  }

  // While the option is unset, the file has no foreign key, unless another
  // process has just added one. That key must not be ignored.
  bool enforces_foreign_keys() const {
    return options_.foreign_keys.value_or(true);
  }

  absl::Status CheckForeignKeysAreChosen(SqlSession& sql) const {
    if (options_.foreign_keys.has_value()) return absl::OkStatus();
    const auto tables = sql.Run(
        "SELECT t.name FROM sqlite_master t, pragma_foreign_key_list(t.name) "
        "WHERE t.type = 'table' LIMIT 1");
    if (tables.empty()) return sql.status();
    return absl::InvalidArgumentError(absl::StrCat(
        path_, ": the table ", Quoted(tables[0][0].text),
        " has a foreign key; set SqliteResourceOptions.foreign_keys to true to "
        "enforce it, or to false to ignore it"));
  }

  void NotePragma(bool is_on) {
    if (is_on != enforces_foreign_keys()) has_ignored_pragma_ = true;
  }

  template <typename T>
  using Operation = std::function<absl::StatusOr<T>(SqliteSession&)>;

  // Queues `operation` for the worker. If it returns an error, its changes are
  // undone. `done` runs after the batch is durable. `epoch` is empty for calls
  // that are not fenced, such as Transact.
  template <typename T>
  void Add(std::optional<Epoch> epoch, Operation<T> operation,
           ResourceDone<absl::StatusOr<T>> done) {
    // Set if the operation's own error made SQLite roll everything back.
    const auto cause = std::make_shared<absl::Status>();
    struct Ran {
      absl::StatusOr<T> result;
    };
    worker_->Add<Ran>(
        /*durable=*/true,
        [this, epoch, cause,
         run = std::move(operation)](SqliteConnection* database) {
          absl::StatusOr<T> result = Isolated(database, epoch, run);
          const bool is_lost = sqlite3_get_autocommit(database->handle()) != 0;
          *cause = is_lost ? result.status() : absl::OkStatus();
          return Ran{std::move(result)};
        },
        [cause, reply = std::move(done)](absl::StatusOr<Ran> batch) mutable {
          if (batch.ok()) return std::move(reply)(std::move(batch->result));
          cause->Update(absl::UnavailableError(batch.status().message()));
          std::move(reply)(*cause);
        });
  }

  template <typename T>
  absl::StatusOr<T> Await(Operation<T> operation) {
    return Block<absl::StatusOr<T>>([&](auto done) {
      Add<T>(std::nullopt, std::move(operation), std::move(done));
    });
  }

  // Runs `operation` under a savepoint. Errors of the savepoint's own
  // statements can be ignored here, because the connection records them, and
  // the worker then fails the batch.
  template <typename T>
  absl::StatusOr<T> Isolated(SqliteConnection* database,
                             std::optional<Epoch> epoch,
                             const Operation<T>& operation) {
    if (statements_ == nullptr)
      statements_ = MakeForkSafe<SqliteStatements>(
          database->handle(), [this](bool is_on) { NotePragma(is_on); });
    if (const absl::Status begun = database->Execute("SAVEPOINT trivet");
        !begun.ok())
      return absl::UnavailableError(begun.message());
    SqliteSession sql(statements_.get());
    handle_ = database->handle();
    const absl::Status current =
        epoch.has_value() ? CheckEpochIn(sql, *epoch) : absl::OkStatus();
    absl::StatusOr<T> result = current.ok() ? operation(sql) : current;
    if (!sql.status().ok()) result = sql.status();
    if (result.ok() && HasDeferredViolation(database))
      result = absl::FailedPreconditionError("FOREIGN KEY constraint failed");
    if (!result.ok()) database->Execute("ROLLBACK TO trivet").IgnoreError();
    database->Execute("RELEASE trivet").IgnoreError();
    return result;
  }

  // Only the user's function can cause an error that VoteNo takes for a
  // refusal.
  absl::StatusOr<Vote> Reserve(SqlSession& sql, const SqlValue& work,
                               absl::Duration queued) {
    const TxnId& id = sql.context().id;
    const SqlValue key = sql.context().key.empty()
                             ? SqlValue()
                             : SqlValue::Blob(sql.context().key);
    const SqlValue txn = SqlValue::Blob(id.ToString());
    const auto rows = sql.Run(
        "SELECT txn, result FROM trivet_branch WHERE txn = $1 OR key = $2",
        {txn, key});
    if (!rows.empty()) {
      return rows[0][0].text == txn.text ? Vote::Yes(rows[0][1].text)
                                         : Vote::KeyInProgress();
    }
    if (std::optional<Vote> repeat = SqliteKeys(&sql).VoteOnRepeat(key, work))
      return *std::move(repeat);
    std::optional<SqlMarkers> markers = MarkersIn(sql);
    if (markers && MayHaveCommitted(id.number, markers->Of(id.coordinator)))
      return VoteTooLate();
    if (!sql.status().ok()) return sql.status();
    if (aborted_.IsAborted(id)) return VoteAborted();
    if (!key.is_null() && queued > kPatience) return VoteOverloaded(kPatience);
    if (std::string why = slow_.WhyWait(key.text); !why.empty())
      return Vote::Overload(std::move(why));
    const auto began = SlowRequests::Clock::now();
    absl::StatusOr<std::string> result =
        aborted_.RunUnlessAborted(handle_, id, [&] {
          return GuardedWork([&] { return options_.reserve(sql, work.text); });
        });
    if (!key.is_null()) slow_.OnTried(key.text, began);
    if (!result.ok()) return ErrorOfWork(result.status());
    if (!sql.status().ok()) return sql.status();
    // These statements have their own session, because an error in `sql` counts
    // as an error of the user's function.
    SqliteSession own(statements_.get());
    own.Run("INSERT INTO trivet_branch VALUES ($1, $2, $3, $4)",
            {txn, key, work, SqlValue::Blob(*result)});
    own.Run(
        "REPLACE INTO trivet_branch_time VALUES ($1, strftime('%s', 'now'))",
        {txn});
    if (!own.status().ok())
      return absl::UnavailableError(own.status().message());
    return Vote::Yes(*std::move(result));
  }

  void NoteVote(const TxnContext& branch, const Vote& vote) {
    if (!worker_->IsForked()) aborted_.Remove(branch.id);
    if (branch.trace.empty() || vote.kind != Vote::kYes) return;
    const MutexLock lock(&mu_);
    traces_[branch.id] = branch.trace;
  }

  // The refusal is stored by a call of its own, because the user's SQL can roll
  // back the whole batch, as with RAISE(ROLLBACK). That call looks the key up
  // again, because another branch may have used the key in between.
  void StoreRefusal(Epoch epoch, const std::shared_ptr<const Request>& branch,
                    Vote refusal, ResourceDone<Vote> done) {
    Add<Vote>(
        epoch,
        [this, branch, refused = std::move(refusal)](SqlSession& sql) {
          std::optional<SqlMarkers> markers = MarkersIn(sql);
          return SqliteKeys(&sql, markers ? &*markers : nullptr)
              .AddRefusal(SqlValue::Blob(branch->context.key), branch->work,
                          refused);
        },
        [reply = std::move(done)](absl::StatusOr<Vote> vote) mutable {
          std::move(reply)(vote.ok() ? *std::move(vote)
                                     : VoteRetry(vote.status()));
        });
  }

  std::string TraceOf(const TxnId& id) const {
    const MutexLock lock(&mu_);
    const auto found = traces_.find(id);
    return found == traces_.end() ? "" : found->second;
  }

  absl::Status Finish(SqliteSession& sql, const TxnId& id,
                      Decision decision) const {
    const SqlValue txn = SqlValue::Blob(id.ToString());
    const auto rows = sql.Run(
        "SELECT key, work, result FROM trivet_branch WHERE txn = $1", {txn});
    std::optional<SqlMarkers> markers = MarkersIn(sql);
    if (rows.empty()) {
      if (decision == Decision::kAbort || !markers) return absl::OkStatus();
      return CheckCommitted(id.number, markers->Of(id.coordinator));
    }
    sql.Run("DELETE FROM trivet_branch WHERE txn = $1", {txn});
    sql.Run("DELETE FROM trivet_branch_time WHERE txn = $1", {txn});
    const SqlSession::Row& branch = rows[0];
    sql.set_context({id, branch[0].text, TraceOf(id)});
    absl::Status finished = Guarded([&] {
      const bool aborts = decision == Decision::kAbort;
      const absl::Status ran =
          (aborts ? options_.cancel : options_.confirm)(sql, branch[1].text);
      if (ran.ok()) return absl::OkStatus();
      // The function's own code could be kDataLoss, which stops a participant.
      return absl::InternalError(absl::StrCat(
          aborts ? "cancel" : "confirm", " has returned ", ran.ToString()));
    });
    if (!finished.ok() || decision == Decision::kAbort) return finished;
    if (markers) markers->Of(id.coordinator)->AddMarker(id.number);
    if (branch[0].is_null()) return absl::OkStatus();
    SqliteKeys(&sql, markers ? &*markers : nullptr)
        .AddCommit(branch[0], branch[1], branch[2]);
    return absl::OkStatus();
  }

  // Deletes one batch of expired rows, and queues another sweep if more may
  // remain.
  void Sweep(Epoch epoch) {
    if (worker_->IsForked()) return;
    Add<bool>(
        epoch,
        [this, epoch](SqlSession& sql) {
          std::optional<SqlMarkers> markers = MarkersIn(sql);
          const auto now =
              sql.Run("SELECT CAST(strftime('%s', 'now') AS INTEGER)");
          if (now.empty()) return false;
          const absl::Time cutoff = expiry_.Cutoff(
              absl::FromUnixSeconds(OwnNumber(now[0][0])),
              ExpiryClock::Steady::now(), markers ? &*markers : nullptr);
          const bool has_keys = SqliteKeys(&sql).DeleteExpired(cutoff);
          const bool has_markers = markers && markers->DeleteExpired(cutoff);
          if (sql.status().ok() && (has_keys || has_markers)) Sweep(epoch);
          return true;
        },
        [this](const absl::StatusOr<bool>& swept) {
          const MutexLock lock(&mu_);
          sweep_warning_ = SweepWarning(swept.status());
        });
  }

  const SqliteResourceOptions options_;
  ExpiryClock expiry_;
  SlowRequests slow_{kPatience};
  AbortedBranches aborted_;
  mutable Mutex mu_;
  // The participant's name if it keeps markers, and otherwise empty.
  std::string marking_for_ ABSL_GUARDED_BY(mu_);
  std::string sweep_warning_ ABSL_GUARDED_BY(mu_);
  std::map<TxnId, std::string> traces_ ABSL_GUARDED_BY(mu_);
  std::string path_;  // Absolute, and without symbolic links.
  std::atomic<Epoch> epoch_{0};
  std::atomic<bool> has_ignored_pragma_{false};
  std::shared_ptr<SqliteWorker> worker_;
  // Only the worker's thread uses these two members.
  std::shared_ptr<SqliteStatements> statements_;
  sqlite3* handle_ = nullptr;
};

}  // namespace
}  // namespace internal

absl::StatusOr<std::unique_ptr<SqliteResource>> SqliteResource::Open(
    const std::string& path, SqliteResourceOptions options) {
  if (!options.reserve || !options.confirm || !options.cancel) {
    return absl::InvalidArgumentError(
        "SqliteResourceOptions needs reserve, confirm and cancel");
  }
  absl::Status status = internal::CheckFields(
      "SqliteResourceOptions",
      {internal::CheckKeyRetention(options.key_retention)});
  if (!status.ok()) return status;
  // Any error is left for Start to report.
  std::error_code error;
  if (!options.create && !std::filesystem::exists(path, error) && !error) {
    return absl::NotFoundError(
        absl::StrCat("there is no database ", internal::Quoted(path, PATH_MAX),
                     "; check that its disk is mounted, or set create to set "
                     "up a new service"));
  }
  auto resource =
      std::make_unique<internal::SqliteResourceImpl>(std::move(options));
  status = resource->Start(path);
  if (!status.ok()) return status;
  return resource;
}

TRIVET_NAMESPACE_END
}  // namespace trivet
