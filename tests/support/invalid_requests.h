// SPDX-License-Identifier: Apache-2.0
//
// One request for each rule that a call of Commit can break. The tests of each
// entry point send them all, at moments when a valid request would wait.

#ifndef TRIVET_TESTS_SUPPORT_INVALID_REQUESTS_H_
#define TRIVET_TESTS_SUPPORT_INVALID_REQUESTS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/transaction.h"

namespace trivet {

struct InvalidRequest {
  enum Kind {
    kMalformed,
    kTooLarge,    // For this coordinator's options.
    kOnlyWithKey  // Coordinator::TryCommit accepts its branches and options.
  };

  bool IsRejectedBy(const absl::Status& answer) const {
    return absl::IsInvalidArgument(answer) &&
           absl::StrContains(answer.message(), error);
  }

  Kind kind;
  std::string error;  // A part of the message.
  std::string key;
  std::vector<Branch> branches;
  CommitOptions options = {};
};

// Each request is a valid one with `key` and the participants `one` and
// `other`, in which one thing was changed.
inline std::vector<InvalidRequest> InvalidRequests(
    const std::string& coordinator, const CoordinatorOptions& limits,
    const std::string& key, const std::string& one, const std::string& other) {
  std::vector<InvalidRequest> all;
  const auto add = [&](InvalidRequest::Kind kind,
                       const char* error) -> InvalidRequest& {
    all.push_back({kind, error, key, {{one, key}, {other, key}}});
    return all.back();
  };
  constexpr auto kMalformed = InvalidRequest::kMalformed;
  constexpr auto kTooLarge = InvalidRequest::kTooLarge;
  constexpr auto kOnlyWithKey = InvalidRequest::kOnlyWithKey;

  add(kMalformed, "branches is empty").branches.clear();
  add(kMalformed, "duplicate participant").branches[0].participant = other;
  add(kMalformed, "duplicate participant").branches.push_back({one, key});
  add(kMalformed, "participant has 0 bytes").branches[0].participant.clear();
  add(kMalformed, "participant has 513 bytes")
      .branches[0]
      .participant.resize(513, 'p');
  add(kMalformed, "key has 257 bytes").key.resize(257, 'k');
  add(kMalformed, "trace has 1025 bytes").options.trace.resize(1025, 't');
  for (const absl::Duration timeout :
       {absl::ZeroDuration(), -absl::Seconds(1), absl::InfiniteDuration()})
    add(kMalformed, "prepare_timeout is").options.prepare_timeout = timeout;

  add(kOnlyWithKey, "key has 0 bytes").key.clear();
  add(kOnlyWithKey, "line has 257 bytes").options.line.resize(257, 'l');
  add(kOnlyWithKey, "which is the coordinator").branches[0].participant =
      coordinator;

  add(kTooLarge, "max_work_bytes is")
      .branches[1]
      .work.resize(limits.max_work_bytes + 1, 'w');
  std::vector<Branch>& many = add(kTooLarge, "max_branches is").branches;
  while (many.size() <= limits.max_branches)
    many.push_back({absl::StrCat("shard-", many.size()), key});
  return all;
}

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_INVALID_REQUESTS_H_
