// SPDX-License-Identifier: Apache-2.0
//
// ResourceCalls: starts the calls of a ResourceDatabase to its Resource, for
// transactions and for recovery. No method waits for the resource.
//
// A caller's wait can time out while its call goes on. A Resource does not
// allow two calls for the same transaction to overlap, so this class fails a
// call while an earlier call for that transaction is running.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_DATABASES_RESOURCE_CALLS_H_
#define TRIVET_SRC_PARTS_DATABASES_RESOURCE_CALLS_H_

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// This payload marks an error whose message quotes none of the user's data, so
// that the message may be logged.
inline constexpr char kLoggablePayload[] = "trivet/loggable";

inline absl::Status Loggable(absl::Status error) {
  error.SetPayload(kLoggablePayload, {});
  return error;
}

// This payload on the error of a branch says that its resource has refused the
// work. Its only byte is the resource's code, and the error's message is the
// resource's reason.
inline constexpr char kRefusalCodePayload[] = "trivet/refusal-code";

absl::Status WithRefusalCode(absl::Status error, absl::StatusCode code);

// Returns the resource's own code and message, or OK if `error` has no
// kRefusalCodePayload.
absl::Status RefusalOfResource(const absl::Status& error);

inline absl::Status NoAnswerFromResource(absl::Duration timeout) {
  return absl::UnavailableError("the resource did not answer within " +
                                absl::FormatDuration(timeout));
}

inline absl::Status EarlierCallIsRunning() {
  return Loggable(absl::UnavailableError(
      "the resource has not yet answered an earlier call"));
}

class ResourceCalls : public std::enable_shared_from_this<ResourceCalls> {
 public:
  using Done = std::function<void(absl::Status)>;
  using Branches = absl::StatusOr<std::vector<Database::PreparedBranch>>;

  ResourceCalls(Resource* resource, absl::Duration timeout)
      : resource_(resource), timeout_(timeout) {}

  Resource& resource() const { return *resource_; }

  // How long a caller should wait for one call.
  absl::Duration timeout() const { return timeout_; }

  void ListPrepared(std::function<void(const Branches&)> done);
  void Prepare(const TxnId& id, const std::string& work,
               std::function<void(absl::StatusOr<Vote>)> done);
  void Apply(const TxnId& id, Decision decision, const std::string& work,
             Done done);

  // Like Apply, with the work that is stored in `receipt`.
  void Finish(const TxnId& id, Decision decision, const std::string& receipt,
              Done done);

  // Tells the resource that `id` has aborted, unless the resource has voted.
  // REQUIRES: the last call for `id` was Prepare.
  void InterruptPrepare(const TxnId& id);

  // Returns the receipt of a prepared branch, which is stored with the
  // transaction's decision. The receipt is "w" followed by the work in
  // base64url, so that recovery can pass the work to Resource::Apply.
  static std::string ReceiptOf(const std::string& work);

 private:
  absl::Status BeginCall(const TxnId& id);
  void EndCall(const TxnId& id);

  Resource* const resource_;
  const absl::Duration timeout_;
  Mutex mu_;
  std::set<TxnId> running_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_RESOURCE_CALLS_H_
