// SPDX-License-Identifier: Apache-2.0
//
// SharedPeers: a PeerTable behind a mutex. The mutex is needed because a driver
// decodes envelopes on any thread, while the thread that runs its machine
// encodes records and messages.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_TXN_SHARED_PEERS_H_
#define TRIVET_SRC_TXN_SHARED_PEERS_H_

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "src/internal/mutex.h"
#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SharedPeers {
 public:
  explicit SharedPeers(PeerTable table) : table_(std::move(table)) {}

  PeerId Intern(std::string_view name) {
    const MutexLock lock(&mu_);
    return table_.Intern(name);
  }
  std::optional<PeerId> InternBounded(std::string_view name) {
    const MutexLock lock(&mu_);
    return table_.InternBounded(name);
  }
  std::optional<PeerId> Find(std::string_view name) const {
    const MutexLock lock(&mu_);
    return table_.Find(name);
  }
  TxnId IdOf(const TxnKey& txn) const {
    const MutexLock lock(&mu_);
    return {table_.Name(txn.coordinator), txn.number};
  }

  // Calls `use` with the table, under the mutex.
  template <typename Use>
  auto Read(Use use) const {
    const MutexLock lock(&mu_);
    return use(table_);
  }

 private:
  mutable Mutex mu_;
  PeerTable table_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_SHARED_PEERS_H_
