// SPDX-License-Identifier: Apache-2.0
//
// SqliteWorker: the thread that owns a database connection. Requests that
// arrive during a transaction are batched into the next one and share its sync.
//
//   any thread --Add--> queue --> BEGIN, each operation, COMMIT --> callbacks
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_WORKER_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_WORKER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/sqlite/connection.h"
#include "src/internal/fork_generation.h"
#include "src/internal/notification.h"
#include "src/io/batch_thread.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SqliteWorker : public ForkGuard {
 public:
  // Who may open a file that the worker creates. An existing file keeps its
  // mode, and side files get the mode of their database.
  enum class Audience : uint8_t {
    kOwner,  // For a service's data.
    kUmask,  // For locks and registers, which several users may share.
  };

  // `prepare` creates the tables, inside a transaction. `setting` is a
  // statement that runs after that transaction, or null.
  static absl::StatusOr<std::shared_ptr<SqliteWorker>> Open(
      const std::string& path, Audience audience, const SqliteOptions& options,
      absl::FunctionRef<absl::Status(SqliteConnection* database)> prepare,
      const char* setting = nullptr);

  explicit SqliteWorker(absl::Duration busy_timeout);  // Use Open instead.

  // Completes the queued requests without waiting for other processes, and
  // joins the thread. REQUIRES: not called from a callback.
  void Stop();
  ~SqliteWorker() { Stop(); }

  // See LockBackend::SafetyWarnings.
  const std::vector<std::string>& warnings() const { return warnings_; }

  // Runs `operation`, a StatusOr<T>(SqliteConnection*), inside a transaction.
  // It may run again if its batch is rolled back. A SQLite error aborts the
  // transaction; any other error is just the operation's result. `done` gets
  // the result after the commit. If `durable`, that commit survives a power
  // loss.
  template <typename T, typename Operation>
  void Add(bool durable, Operation operation,
           absl::AnyInvocable<void(absl::StatusOr<T>) &&> done) {
    AddAs<T>(durable ? Access::kDurableWrite : Access::kWrite,
             std::move(operation), std::move(done));
  }

  // Like Add, for an operation that only reads. Unless it shares a batch with a
  // write, it reads a snapshot and does not wait for another process's write.
  template <typename T, typename Operation>
  void AddRead(Operation operation,
               absl::AnyInvocable<void(absl::StatusOr<T>) &&> done) {
    AddAs<T>(Access::kRead, std::move(operation), std::move(done));
  }

 private:
  enum class Access : uint8_t { kRead, kWrite, kDurableWrite };

  struct Request {
    Access access;
    absl::AnyInvocable<void(SqliteConnection* database)> operation;
    absl::AnyInvocable<void(absl::Status) &&> done;
  };

  template <typename T, typename Operation>
  void AddAs(Access access, Operation operation,
             absl::AnyInvocable<void(absl::StatusOr<T>) &&> done) {
    auto result = std::make_shared<absl::StatusOr<T>>();
    Push({access,
          [result, operation = std::move(operation)](
              SqliteConnection* database) { *result = operation(database); },
          [result, done = std::move(done)](absl::Status status) mutable {
            if (!status.ok()) *result = std::move(status);
            std::move(done)(std::move(*result));
          }});
  }

  void Push(Request request);
  bool HandleBusy(int times);
  void RunBatch(std::vector<Request>* batch);
  absl::Status Transact(Access access,
                        absl::FunctionRef<absl::Status()> operation);

  const absl::Duration busy_timeout_;
  absl::Duration waited_;  // The time spent in the current busy wait.
  std::unique_ptr<SqliteConnection> database_;
  std::vector<std::string> warnings_;
  Notification closing_;
  BatchThread<Request> thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_WORKER_H_
