// SPDX-License-Identifier: Apache-2.0
//
// Chooses among the answers of the listed Sentinels or cluster nodes, so that
// all clients use the same master. The first step passes over servers of
// another installation (a separate Redis deployment), and the second over
// Sentinels that are out of date. The order matters: the epochs of two
// installations cannot be compared.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_CHOICE_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_CHOICE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/adapters/redis/redis_topology.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct RedisAnswer {
  std::string server;
  const RedisTopology* topology;
};
using RedisAnswers = std::vector<RedisAnswer>;

// Returns the answers from the same installation as `topology`.
RedisAnswers AnswersFrom(const RedisTopology& topology,
                         const RedisAnswers& answers);

// Both return kUnavailable for a tie. REQUIRES: there is an answer.
//
// Returns the answers from the installation that has the most.
absl::StatusOr<RedisAnswers> ChooseInstallation(const RedisAnswers& answers);

// Among the Sentinels with the highest epoch, returns the largest group that
// names the same master.
absl::StatusOr<RedisAnswers> ChooseMaster(const RedisAnswers& answers);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_CHOICE_H_
