// SPDX-License-Identifier: Apache-2.0
//
// RunTransaction: runs a transaction over several databases to its end. It
// takes your connections, calls your function, commits, and tries again after a
// conflict or an outage. RunTransactionOnList does the same for a list of
// databases that is known only at run time. See
// src/manual/transactions/across-databases.md.
//
// Thread safety: thread-safe, if the functions of its ConnectionSources are.

#ifndef TRIVET_PARTS_DATABASES_RUN_TRANSACTION_H_
#define TRIVET_PARTS_DATABASES_RUN_TRANSACTION_H_

#include <cstddef>
#include <functional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/parts/databases/databases.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {

// A ConnectionSource without its type.
struct AnyConnectionSource {
  Database* database = nullptr;
  std::function<absl::StatusOr<void*>()> take;
  std::function<absl::Status(void*, DatabaseTransaction*)> begin;
  std::function<bool(void*)> is_idle;
  std::function<void(void*, bool)> give_back;
};

}  // namespace internal

// Connects your pool to one database. `Connection` is PGconn, MYSQL, sqlite3,
// or a class of your own that holds one of them.
template <typename Connection>
class ConnectionSource {
 public:
  // Returns a connection without an open transaction. If none is available, the
  // function returns kUnavailable, or a connection that has failed. It should
  // not block for more than a few seconds.
  using Take = std::function<absl::StatusOr<Connection*>()>;

  // Gets each connection back, even after an exception. If `is_reusable` is
  // false, close the connection, because it is broken, has a stale prepared
  // statement, or may lead to a former primary. The function must not throw.
  using GiveBack = std::function<void(Connection*, bool is_reusable)>;

  // `database` is a PostgresDatabase, MysqlDatabase or SqliteDatabase, and must
  // outlive this object.
  template <typename Kind>
  ConnectionSource(Kind* database, const Take& take, const GiveBack& give_back)
      : ConnectionSource(database, take, give_back,
                         [](Connection* connection) { return connection; }) {}

  // Use this constructor if `Connection` is your own class. `raw` is the member
  // or function that yields its PGconn*, MYSQL* or sqlite3*.
  template <typename Kind, typename Raw>
  ConnectionSource(Kind* database, const Take& take, const GiveBack& give_back,
                   Raw raw) {
    const auto raw_of = [raw](void* any) {
      return std::invoke(raw, static_cast<Connection*>(any));
    };
    any_.database = database;
    any_.take = take;
    any_.begin = [database, raw_of](void* any, DatabaseTransaction* txn) {
      return database->Begin(raw_of(any), txn);
    };
    any_.is_idle = [raw_of](void* any) {
      return Kind::IsIdleConnection(raw_of(any));
    };
    any_.give_back = [give_back](void* any, bool is_reusable) {
      give_back(static_cast<Connection*>(any), is_reusable);
    };
  }

 private:
  friend struct internal::TransactionRunner;
  using Pointer = Connection*;

  internal::AnyConnectionSource any_;
};

// The optional settings of one call of RunTransaction.
struct RunTransactionOptions {
  // RunTransaction ends with kCancelled once this function returns true. The
  // function is called before each attempt and each commit, and every 20 ms
  // between attempts.
  std::function<bool()> is_cancelled = nullptr;

  // If not null, receives the DatabaseTransaction::id of the last attempt.
  TxnId* id = nullptr;
};

namespace internal {

enum class RetryCause;

struct TRIVET_EXPORT TransactionRunner {
  using Sources = std::vector<const AnyConnectionSource*>;
  using Work = absl::FunctionRef<absl::Status(const std::vector<void*>&,
                                              DatabaseTransaction*)>;

  template <typename... Source, typename Function, size_t... Index>
  static absl::Status RunTyped(Databases* databases,
                               const std::tuple<Source&...>& sources,
                               absl::Duration timeout, Function& work,
                               const RunTransactionOptions& options,
                               std::index_sequence<Index...> /*indexes*/) {
    const auto call =
        [&work](const std::vector<void*>& taken,
                [[maybe_unused]] DatabaseTransaction* txn) -> absl::Status {
      if constexpr (std::is_invocable_v<Function&,
                                        typename Source::Pointer...>) {
        return work(static_cast<typename Source::Pointer>(taken[Index])...);
      } else {
        return work(static_cast<typename Source::Pointer>(taken[Index])...,
                    txn);
      }
    };
    return Run(databases, {&std::get<Index>(sources).any_...}, timeout, call,
               options);
  }

  template <typename Source, typename Function>
  static absl::Status RunTypedList(Databases* databases,
                                   const std::vector<Source*>& sources,
                                   absl::Duration timeout, Function& work,
                                   const RunTransactionOptions& options) {
    using Connections = std::vector<typename Source::Pointer>;
    const auto call =
        [&work](const std::vector<void*>& taken,
                [[maybe_unused]] DatabaseTransaction* txn) -> absl::Status {
      Connections connections;
      connections.reserve(taken.size());
      for (void* const any : taken)
        connections.push_back(static_cast<typename Source::Pointer>(any));
      if constexpr (std::is_invocable_v<Function&, Connections&>) {
        return work(connections);
      } else {
        return work(connections, txn);
      }
    };
    Sources untyped;
    untyped.reserve(sources.size());
    for (const Source* const source : sources)
      untyped.push_back(source == nullptr ? nullptr : &source->any_);
    if (absl::Status valid = CheckList(untyped); !valid.ok()) return valid;
    return Run(databases, untyped, timeout, call, options);
  }

  static absl::Status CheckList(const Sources& sources);

  static absl::Status Run(Databases* databases, const Sources& sources,
                          absl::Duration timeout, Work work,
                          const RunTransactionOptions& options);

  // Returns the temporary problem that has rolled `txn` back, if there is one.
  static RetryCause CauseOf(const DatabaseTransaction& txn);

  // Returns the first error of `txn`. After a commit, it is empty unless
  // recovery must finish a branch.
  static const std::string& ReasonOf(const DatabaseTransaction& txn);

  // Makes the id of `database` known, as its Begin would.
  static absl::Status Admit(DatabaseTransaction* txn, Database* database);

  // Runs `work` on the begun `txn`, and commits or rolls back. The result is
  // that of CommitOrError, except that an outage is always kUnavailable.
  static absl::Status Finish(DatabaseTransaction* txn, const Sources& sources,
                             absl::FunctionRef<absl::Status()> work);
};

}  // namespace internal

// Runs `work` as one transaction, with a connection from each of `sources`,
// which you pass with std::tie. Commits if `work` returns OK. The call blocks,
// and returns OK only after a commit.
//
// All processes take the connections in the same order, so that pools cannot
// deadlock. The order of `sources` determines only which database stores the
// decision. If you pass a source several times, `work` gets the same connection
// at each of those positions. `work` may take a DatabaseTransaction* as its
// last argument, for ResourceDatabase::Add.
//
// If a step fails with kAborted or kUnavailable, the call rolls back, pauses
// and starts again. So `work` must change nothing outside the transaction.
// Convert each statement's error with your database's StatusOfStatement. Such
// an error fails the attempt even if `work` returns OK. An exception rolls the
// transaction back, and propagates. An attempt that may have committed is never
// repeated. If a migration has made a prepared statement stale, the call
// discards that connection, and starts again.
//
// No retry begins after `timeout`, but an attempt that ends after the timeout
// still commits. Neither the timeout nor a cancellation interrupts a running
// statement. A timeout of 15 s is long enough for recovery to unlock the rows
// of a crashed process. Errors:
//   kDeadlineExceeded  Nothing has committed. The message has the last error.
//   kCancelled         Likewise.
//   kUnknown           The transaction may have committed, and its commit point
//                      has not answered in time. See Databases::OutcomeOf.
//   kDataLoss          It has committed, but a branch is lost.
// After any other error, nothing has committed. If your own functions return
// one of the last two codes, the result is kInternal. To limit the attempts,
// make `work` return kResourceExhausted. The call then adds to that error's
// message why the last commit has failed.
//
// `work` must not commit by itself. If it does, those changes stay, the rest is
// rolled back, and the call fails with kFailedPrecondition, without a retry.
template <typename... Source, typename Function>
absl::Status RunTransaction(Databases* databases,
                            const std::tuple<Source&...>& sources,
                            absl::Duration timeout, Function&& work,
                            const RunTransactionOptions& options = {}) {
  return internal::TransactionRunner::RunTyped(
      databases, sources, timeout, work, options,
      std::index_sequence_for<Source...>());
}

// Like RunTransaction, for a list of databases that is known only at run time.
// `Source` is a ConnectionSource<Connection>, which may be const. `work` takes
// a const std::vector<Connection*>&, whose element i comes from sources[i]. It
// may take a DatabaseTransaction* as its second argument. Fails with
// kInvalidArgument if the list is empty or has a null pointer.
template <typename Source, typename Function>
absl::Status RunTransactionOnList(Databases* databases,
                                  const std::vector<Source*>& sources,
                                  absl::Duration timeout, Function&& work,
                                  const RunTransactionOptions& options = {}) {
  return internal::TransactionRunner::RunTypedList(databases, sources, timeout,
                                                   work, options);
}

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_DATABASES_RUN_TRANSACTION_H_
