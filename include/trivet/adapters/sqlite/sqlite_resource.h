// SPDX-License-Identifier: Apache-2.0
//
// SqliteResource: a Resource in a SQLite file, for which you supply three
// functions that run SQL.
//
// SQLite cannot keep a transaction prepared, so a branch works in two steps.
// Before the participant votes, your function `reserve` sets aside what the
// branch needs, and that change is committed. Then your function `confirm` runs
// if the coordinator decides to commit, and `cancel` runs if it decides to
// abort. Each successful `reserve` is followed by exactly one successful
// `confirm` or `cancel`, even after a crash.
//
// The class implements fencing, identity, markers and idempotency keys; see
// Resource and src/manual/transactions/across-services.md.
//
// Your three functions and all callbacks run on one thread of the resource. Up
// to 256 queued calls share one SQLite transaction and one disk sync. Each file
// can serve only one participant, and must be on a local disk.
//
// Thread safety: thread-safe. In a forked child, every call fails.

#ifndef TRIVET_ADAPTERS_SQLITE_SQLITE_RESOURCE_H_
#define TRIVET_ADAPTERS_SQLITE_SQLITE_RESOURCE_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/sqlite/sqlite_options.h"
#include "trivet/config.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Holds a function of yours that runs SQL, and has no result. The function may
// return nothing, or an absl::Status or absl::StatusOr. If it returns an error,
// its statements are undone.
template <typename... Arguments>
class SqlAction : public std::function<absl::Status(Arguments...)> {
 public:
  SqlAction() = default;
  SqlAction(std::nullptr_t) {}
  template <typename Function,
            typename Result = std::invoke_result_t<Function&, Arguments...>>
  SqlAction(Function action)
      : Base(Adapted(std::function<Result(Arguments...)>(std::move(action)))) {}

 private:
  using Base = std::function<absl::Status(Arguments...)>;

  template <typename Result>
  static Base Adapted(std::function<Result(Arguments...)> action) {
    if (!action) return nullptr;
    return [run = std::move(action)](Arguments... arguments) {
      if constexpr (std::is_void_v<Result>) {
        run(arguments...);
        return absl::OkStatus();
      } else {
        return StatusOf(run(arguments...));
      }
    };
  }

  // Any other result, such as a bool, does not compile, because it could stand
  // for an error that would be ignored.
  static absl::Status StatusOf(absl::Status status) { return status; }
  static absl::Status StatusOf(const SqlSession::Rows&) { return {}; }
  template <typename T>
  static absl::Status StatusOf(const absl::StatusOr<T>& result) {
    return result.status();
  }
};

// The schema, the three functions and the settings of a SqliteResource.
struct SqliteResourceOptions {
  using Finish = SqlAction<SqlSession&, const std::string& /*work*/>;

  // If true, Open creates a missing file, with mode 0600. If the file was lost,
  // the new file does not hide the loss: the participant notices that the file
  // does not match the participant's log.
  bool create = false;

  // Statements that run at every Open, such as CREATE TABLE IF NOT EXISTS. Use
  // Transact for a migration that must run only once, such as ADD COLUMN.
  std::string schema;

  // Checks the branch's work, and sets aside everything that `confirm` will
  // need. If the work could succeed after another branch has been confirmed or
  // cancelled, return kAborted, and not a refusal; see SqlWork.
  SqlWork reserve;

  // `confirm` uses up the reservation after a commit, and `cancel` gives it
  // back after an abort. Neither function can reject the decision. If a
  // statement fails or the function returns an error, the function's changes
  // are undone and the function is retried. Participant::Status shows the
  // error.
  Finish confirm;
  Finish cancel;

  // An idempotency key, with its result or its refusal, is remembered for at
  // least this long, by this machine's wall clock. If that clock jumps forward,
  // keys expire early by at most a tenth of `key_retention`. After such a jump,
  // each restart of the resource can make them expire earlier by another tenth.
  // The participant periodically deletes older keys and markers. 1 s to
  // infinite.
  absl::Duration key_retention = absl::Hours(24);

  SqliteOptions file = {};

  // Whether foreign keys are enforced. If a table has a foreign key, Open and
  // Transact fail until you have set this option, because neither value suits
  // every schema. With true, ON DELETE CASCADE deletes rows, and a `confirm` or
  // `cancel` that violates a key is retried until the data allows it.
  //
  // The keys are checked at the end of each `reserve`, `confirm`, `cancel` and
  // Transact. They are not checked for `schema`, so that the statements in
  // `schema` can rebuild a table. PRAGMA foreign_keys has no effect in your
  // SQL. If your SQL tries to change it, SafetyWarnings returns a warning.
  std::optional<bool> foreign_keys = std::nullopt;
};

class TRIVET_EXPORT SqliteResource : public Resource {
 public:
  // Opens the file in WAL mode, adds trivet's tables and runs the schema. Fails
  // like SqliteLockBackend::Open, or with:
  //   kNotFound         There is no such file, and `create` is not set.
  //   kInvalidArgument  An option is invalid, the schema fails, or a table has
  //                     a foreign key and `foreign_keys` is not set.
  // The resource's destructor completes the queued calls. Do not destroy the
  // resource in one of its callbacks.
  static absl::StatusOr<std::unique_ptr<SqliteResource>> Open(
      const std::string& path, SqliteResourceOptions options);

  // Runs `function` in a local transaction, and waits until the commit is
  // durable. If a statement fails or `function` returns an error, the
  // transaction is rolled back and Transact returns that error. `function` may
  // run more than once. REQUIRES: not called by one of the resource's functions
  // or callbacks.
  virtual absl::Status Transact(SqlAction<SqlSession&> function) = 0;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_SQLITE_SQLITE_RESOURCE_H_
