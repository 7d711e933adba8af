// SPDX-License-Identifier: Apache-2.0
//
// AppendOrder: passes the completions of a role's writes to its machine in
// ticket order, in whatever order the LogStore has reported them.
//
//   from the log     #8  #9  #7
//   to the machine           #7 #8 #9
//
// To the machine, a completion that was held back looks like a slow append. The
// machine never acts on a record before all earlier records are known to be
// written, so it stops first if an earlier append has failed.
//
// A log that has also *stored* the records out of order breaks the clause
// Prefix of LogStore's contract, and a trim would discard records that are
// still needed. AppendOrder turns such a completion into an error, which stops
// the machine.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_APPEND_ORDER_H_
#define TRIVET_SRC_TXN_APPEND_ORDER_H_

#include <cstdint>
#include <map>

#include "absl/functional/function_ref.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/txn_effects.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT AppendOrder {
 public:
  using Deliver = absl::FunctionRef<void(Appended&&)>;

  // Call Begin before each append, with the ticket of the append's first write.
  // A machine numbers its writes with consecutive tickets. They may not start
  // at 1, because the replay of the log uses up the first tickets.
  void Begin(uint64_t ticket) {
    if (next_ == 0) next_ = ticket;
  }

  // Holds `appended` back if an earlier write is pending. Otherwise delivers
  // it, followed by the completions that were waiting for it.
  void Complete(Appended&& appended, Deliver deliver);

 private:
  void DeliverNext(Appended&& appended, Deliver deliver);

  uint64_t next_ = 0;  // The ticket to deliver next; 0 before the first write.
  LogIndex last_index_ = 0;
  // The completions that are held back, by ticket.
  std::map<uint64_t, Appended> early_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_APPEND_ORDER_H_
