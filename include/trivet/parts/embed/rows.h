// SPDX-License-Identifier: Apache-2.0
//
// Rows: a transaction's view of a KeyValueStore. A row is one key, whether or
// not it has a value.
//
// Your RowWork callback gets a Rows to run a branch. Your LocalWork callback
// gets one to run a *local transaction*, which uses only one store.
//
// Transactions are serializable. A branch locks each row that it reads or
// writes until the transaction commits or aborts. These locks survive a crash.
// A transaction that needs a locked row waits until the row is free, and its
// callback then runs again from the start. It may also run again after it
// has returned an error. A callback must therefore change nothing but its Rows.
//
// Thread safety: callbacks run one at a time, on the thread that trivet uses
// for all calls of the store. A slow callback delays all other work of that
// store, including the renewals of the leases that the store keeps. A Rows is
// valid only during its callback.

#ifndef TRIVET_PARTS_EMBED_ROWS_H_
#define TRIVET_PARTS_EMBED_ROWS_H_

#include <functional>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// The callback need not check the calls of Rows for errors. A call fails if the
// store fails, or if the key is empty, too long or reserved (see
// KeyValueStore). A failed Get returns nullopt. After any failed call, trivet
// discards the callback's result and reports the error instead.
class TRIVET_EXPORT Rows {
 public:
  // Returns the row's value, including this transaction's own writes.
  virtual std::optional<std::string> Get(const std::string& key) = 0;

  // Creates or replaces the row, if the transaction commits.
  virtual void Put(const std::string& key, std::string value) = 0;

  // Deletes the row, if the transaction commits. The row need not exist.
  virtual void Delete(const std::string& key) = 0;

  // Returns the transaction's id, and the idempotency key and the trace
  // of its request. In a local transaction, all three are empty.
  virtual const TxnContext& context() const = 0;

 protected:
  ~Rows() = default;
};

// Runs one branch, and returns the branch's result. `work` is the Branch::work
// that the caller has sent to this node. The writes take effect if the whole
// transaction commits. An error aborts the transaction. If the error is
// kUnavailable, kAborted, kDeadlineExceeded, kResourceExhausted or kInternal,
// trivet retries the caller's request in a new transaction. Any other code, or
// an exception, refuses the request. The refusal is stored with the request's
// idempotency key, so a repeat of the request is refused too.
using RowWork = std::function<absl::StatusOr<std::string>(
    Rows& rows, const std::string& work)>;

// Runs a transaction on one store. The writes take effect if it returns OK.
using LocalWork = std::function<absl::StatusOr<std::string>(Rows& rows)>;

// Receives the result of a LocalWork once all data that the work has read or
// written is durable. The result may also be one of the following errors. After
// any of these errors except kUnknown, no row has changed.
//   kDeadlineExceeded  A row stayed locked until the timeout. The message names
//                      the transaction that has the lock.
//   kInvalidArgument   A key is not allowed, or the work is null.
//   kInternal          The work threw an exception.
//   kUnavailable       The store's reads or writes are failing, or hang.
//   kCancelled         The Host or Storage was destroyed before the work could
//                      finish.
//   kUnknown           The store failed to write the changes. The changes take
//                      effect when the store works again. If the process
//                      restarts before then, they may be lost.
using LocalDone = absl::AnyInvocable<void(absl::StatusOr<std::string>) &&>;

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_EMBED_ROWS_H_
