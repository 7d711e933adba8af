// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/worker.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/adapters/sqlite/file_checks.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/sqlite/sqlite_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// This limit keeps transactions short, because they block other processes.
constexpr size_t kRequestsPerBatchMax = 256;

absl::Status Check(const std::string& path, const SqliteOptions& options) {
  if (path.empty() || path == ":memory:" || absl::StartsWith(path, "file:") ||
      path.find('\0') != path.npos) {
    return absl::InvalidArgumentError(
        absl::StrCat("the path of a database is ", Quoted(path),
                     "; it must name a file that other processes can open"));
  }
  return CheckDuration("SqliteOptions.busy_timeout", options.busy_timeout,
                       absl::Milliseconds(1), absl::Minutes(1));
}

// SQLite would create the file with mode 0644. An existing file is not opened,
// because closing it would drop the process's POSIX locks on it. After an
// error, SQLite's own attempt fails too, and reports the cause.
void CreatePrivateIfMissing(const std::string& path) {
  if (access(path.c_str(), F_OK) == 0) return;
  const int fd = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (fd >= 0) close(fd);
}

}  // namespace

SqliteWorker::SqliteWorker(absl::Duration busy_timeout)
    : busy_timeout_(busy_timeout), thread_(kRequestsPerBatchMax) {}

absl::StatusOr<std::shared_ptr<SqliteWorker>> SqliteWorker::Open(
    const std::string& path, Audience audience, const SqliteOptions& options,
    absl::FunctionRef<absl::Status(SqliteConnection* database)> prepare,
    const char* setting) {
  absl::Status status = Check(path, options);
  if (status.ok()) status = CheckSharedSideFiles(path);
  if (!status.ok()) return status;
  auto worker = MakeForkSafe<SqliteWorker>(options.busy_timeout);
  if (const auto warning = SideFilesWarning(path)) {
    if (options.strict) return absl::InvalidArgumentError(*warning);
    worker->warnings_.push_back(*warning);
  }
  if (audience == Audience::kOwner) {
    CreatePrivateIfMissing(path);
    if (const auto warning = ReadableByAllWarning(path))
      worker->warnings_.push_back(*warning);
  }
  auto database = SqliteConnection::Open(
      path,
      [self = worker.get()](int times) { return self->HandleBusy(times); });
  if (!database.ok()) return database.status();
  worker->database_ = *std::move(database);
  bool has_begun = false;
  absl::Status started = worker->Transact(Access::kDurableWrite, [&] {
    has_begun = true;
    return prepare(worker->database_.get());
  });
  // BEGIN has failed because another process is writing. If the tables exist,
  // `prepare` only reads, so it can succeed without the write lock.
  if (!has_begun && absl::IsUnavailable(started)) {
    started = worker->Transact(
        Access::kRead, [&] { return prepare(worker->database_.get()); });
  }
  if (started.ok() && setting != nullptr)
    started = worker->database_->Execute(setting);
  if (started.ok()) {
    started = worker->thread_.Start(
        [self = worker.get()](std::vector<Request>* batch) {
          self->RunBatch(batch);
        });
  }
  if (!started.ok()) return started;
  return worker;
}

void SqliteWorker::Stop() {
  closing_.Notify();
  thread_.Stop();
}

void SqliteWorker::Push(Request request) {
  if (IsForked()) return std::move(request.done)(CheckNotForked());
  thread_.Push(std::move(request));
}

// The busy handler. It polls, because SQLite does not signal when another
// process releases the write lock.
bool SqliteWorker::HandleBusy(int times) {
  if (times == 0) waited_ = absl::ZeroDuration();
  const absl::Duration wait = std::min(
      absl::Milliseconds(1 << std::min(times, 3)), busy_timeout_ - waited_);
  if (wait <= absl::ZeroDuration()) return false;
  waited_ += wait;
  return !closing_.WaitForNotificationWithTimeout(wait);
}

// Runs all requests in one transaction. If a statement fails, the batch is
// rolled back and each request is retried alone. If BEGIN or COMMIT fails, the
// remaining requests fail with that error. A failed COMMIT is not retried,
// because its outcome is unknown.
void SqliteWorker::RunBatch(std::vector<Request>* batch) {
  Access access = Access::kRead;
  for (const Request& request : *batch)
    access = std::max(access, request.access);
  bool statements_ok = true;
  const auto operation = [&](Request& request) {
    request.operation(database_.get());
    statements_ok = database_->error().ok();
    return database_->error();
  };
  absl::Status status = Transact(access, [&] {
    for (Request& request : *batch) {
      absl::Status result = operation(request);
      if (!result.ok()) return result;
    }
    return absl::OkStatus();
  });
  bool alone = !statements_ok && batch->size() > 1;
  for (Request& request : *batch) {
    if (alone) {
      statements_ok = true;
      status = Transact(request.access, [&] { return operation(request); });
      alone = status.ok() || !statements_ok;
    }
    std::move(request.done)(status);
  }
}

absl::Status SqliteWorker::Transact(
    Access access, absl::FunctionRef<absl::Status()> operation) {
  absl::Status status = access == Access::kRead
                            ? database_->BeginWithoutLock()
                            : database_->Begin(access == Access::kDurableWrite);
  if (!status.ok()) return status;
  status = operation();
  if (status.ok()) status = database_->Commit();
  if (!status.ok()) database_->Rollback();
  return status;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
