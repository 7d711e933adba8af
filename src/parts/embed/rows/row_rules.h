// SPDX-License-Identifier: Apache-2.0
//
// RowRules: the hooks through which a Cluster observes its node's store. When
// these hooks are set, the store's Resource records no idempotency keys,
// because the Cluster keeps its own records of committed requests.
//
// Thread safety: only the journal's thread may call the hooks.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_ROW_RULES_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_ROW_RULES_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class Core;

class TRIVET_EXPORT RowRules {
 public:
  virtual ~RowRules() = default;

  // Core::Open calls CheckUntouched before its first write to the store, and
  // OnOpen before the first transaction. An error from either hook fails Open.
  virtual absl::Status CheckUntouched(Edit* /*edit*/) {
    return absl::OkStatus();
  }
  virtual absl::Status OnOpen(Core* /*core*/, Edit* /*edit*/) {
    return absl::OkStatus();
  }

  // Runs for each commit that writes a row, after the writes of `rows` have
  // been added to `edit`. If a read fails in this hook, the whole edit is
  // discarded.
  virtual void OnCommit(const TouchedRows& /*rows*/, Edit* /*edit*/) {}

  // Runs when a branch is refused for any reason. `key` is the request's
  // idempotency key.
  virtual void OnRefusal(const std::string& /*key*/) {}

  // Stores `why` as the refusal of the branch that has just run. The
  // participant sends its "no" vote only after the writes that this hook adds
  // to `edit` are durable.
  virtual void StoreRefusal(const absl::Status& /*why*/, Edit* /*edit*/) {}
};

inline constexpr char kPostponedPayload[] = "trivet/postponed";

// Returns the error for a request that this node cannot run right now. The
// request is retried, and the error does not count as a failure of the node.
inline absl::Status Postponed(const std::string& why) {
  absl::Status error = absl::UnavailableError(why);
  error.SetPayload(kPostponedPayload, absl::Cord());
  return error;
}
inline bool IsPostponed(const absl::Status& error) {
  return error.GetPayload(kPostponedPayload).has_value();
}

inline constexpr char kOtherWorkPayload[] = "trivet/other_work";

// Returns the error for a request whose key was used for other work. The
// resource then votes Vote::OtherWork.
inline absl::Status OtherWork() {
  absl::Status error = absl::AlreadyExistsError(Vote::OtherWork().reason);
  error.SetPayload(kOtherWorkPayload, absl::Cord());
  return error;
}
inline bool IsOtherWork(const absl::Status& error) {
  return error.GetPayload(kOtherWorkPayload).has_value();
}

inline constexpr char kRepeatedRefusalPayload[] = "trivet/repeated_refusal";

// Returns the error for a request whose refusal is already stored. The resource
// then votes Vote::RepeatedRefusal.
inline absl::Status RepeatedRefusal(absl::StatusCode code,
                                    const std::string& reason) {
  absl::Status error(code, reason);
  error.SetPayload(kRepeatedRefusalPayload, absl::Cord());
  return error;
}
inline bool WasRefusedBefore(const absl::Status& error) {
  return error.GetPayload(kRepeatedRefusalPayload).has_value();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_ROW_RULES_H_
