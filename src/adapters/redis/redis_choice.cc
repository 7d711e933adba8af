// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/redis/redis_choice.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/adapters/redis/redis_topology.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using Agrees = bool (RedisTopology::*)(const RedisTopology&) const;

RedisAnswers Agreeing(const RedisTopology& topology, Agrees agrees,
                      const RedisAnswers& answers) {
  RedisAnswers some;
  std::copy_if(answers.begin(), answers.end(), std::back_inserter(some),
               [&](const RedisAnswer& one) {
                 return (topology.*agrees)(*one.topology);
               });
  return some;
}

absl::StatusOr<RedisAnswers> LargestGroup(const RedisAnswers& answers,
                                          Agrees agrees) {
  RedisAnswers best;
  bool is_tie = false;
  std::string all;
  for (const RedisAnswer& answer : answers) {
    absl::StrAppend(&all, answer.server, " names ",
                    answer.topology->MasterNames(), "; ");
    RedisAnswers group = Agreeing(*answer.topology, agrees, answers);
    if (group.size() > best.size()) {
      best = std::move(group);
      is_tie = false;
    } else if (group.size() == best.size() &&
               Agreeing(*answer.topology, agrees, best).empty()) {
      is_tie = true;
    }
  }
  if (!is_tie) return best;
  return absl::UnavailableError(
      absl::StrCat("the listed servers disagree, as those of different Redis "
                   "installations do: ",
                   all, "list only the servers of one"));
}

}  // namespace

RedisAnswers AnswersFrom(const RedisTopology& topology,
                         const RedisAnswers& answers) {
  return Agreeing(topology, &RedisTopology::IsSameAs, answers);
}

absl::StatusOr<RedisAnswers> ChooseInstallation(const RedisAnswers& answers) {
  return LargestGroup(answers, &RedisTopology::IsSameAs);
}

absl::StatusOr<RedisAnswers> ChooseMaster(const RedisAnswers& answers) {
  uint64_t epoch = 0;
  for (const RedisAnswer& one : answers)
    epoch = std::max(epoch, one.topology->epoch);
  RedisAnswers latest;
  std::copy_if(
      answers.begin(), answers.end(), std::back_inserter(latest),
      [epoch](const RedisAnswer& one) { return one.topology->epoch == epoch; });
  return LargestGroup(latest, &RedisTopology::HasSameMasterAs);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
