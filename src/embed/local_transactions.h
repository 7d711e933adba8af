// SPDX-License-Identifier: Apache-2.0
//
// LocalTransactions: runs transactions on one store. Each takes effect within
// one job, so it waits for row locks but takes none.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_EMBED_LOCAL_TRANSACTIONS_H_
#define TRIVET_SRC_EMBED_LOCAL_TRANSACTIONS_H_

#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "src/embed/core.h"
#include "trivet/config.h"
#include "trivet/embed/rows.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class LocalTransactions : private CoreUser {
 public:
  explicit LocalTransactions(std::shared_ptr<Core> core)
      : CoreUser(std::move(core)) {}
  ~LocalTransactions() { Close(); }

  // See Storage::TransactAsync.
  void Start(LocalWork work, absl::Duration timeout, LocalDone done);

  using CoreUser::Close;
  const std::shared_ptr<Core>& core() const { return core_; }
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_EMBED_LOCAL_TRANSACTIONS_H_
