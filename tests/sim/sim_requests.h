// SPDX-License-Identifier: Apache-2.0
//
// SimRequests: the request keys of all simulated databases, and the checker of
// "exactly once". The work of a request is "request-N PARTICIPANT...", and its
// key is the first word.
//
//   Once     No database commits a request twice.
//   Result   Every caller gets the results of the branches that took effect.
//   Refusal  An outcome is a refusal just if a retry would not help.
//   RF       See refusal_checker.h.

#ifndef TRIVET_TESTS_SIM_SIM_REQUESTS_H_
#define TRIVET_TESTS_SIM_SIM_REQUESTS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/txn/outcome.h"
#include "tests/support/refusal_checker.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet::sim {

class SimRequests {
 public:
  static constexpr size_t kWorkBytesMax = 256;

  explicit SimRequests(testing::Violations* violations)
      : violations_(violations), refusals_(violations) {}

  // Returns "" for work that is no request.
  static std::string KeyOf(const std::string& work);

  // --- For databases. `drawn` is a random number.
  // ------------------------------

  // Returns the vote for a key that is prepared, refused or committed. The
  // first shard lets the keys of commits expire at any time.
  std::optional<Vote> Known(const std::string& participant,
                            const std::string& key, uint64_t drawn);

  // Adds a result or a reason to a new vote, and stores a refusal.
  Vote Voted(const std::string& participant, const TxnId& id,
             const Resource::KeyedWork& request, Vote::Kind kind,
             uint64_t drawn);

  void Finished(const std::string& participant, const std::string& work,
                const std::string& result, Decision decision);

  // --- For callers
  // --------------------------------------------------------------

  void Told(const std::vector<Branch>& branches,
            const internal::Outcome& outcome);

 private:
  struct Request {
    bool is_prepared = false;
    bool is_remembered = false;
    bool is_refused = false;
    int commits = 0;
    std::optional<std::string> result;  // The first one committed or told.
  };
  using Place = std::pair<std::string, std::string>;  // Participant and key.

  void ExpectResult(const Place& place, const std::string& result);

  testing::Violations* const violations_;
  RefusalChecker refusals_;
  std::map<Place, Request> requests_;
};

}  // namespace trivet::sim

#endif  // TRIVET_TESTS_SIM_SIM_REQUESTS_H_
