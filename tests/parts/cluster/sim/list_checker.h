// SPDX-License-Identifier: Apache-2.0
//
// Checks a history of requests that use the verbs of RunListVerb, and append
// their own keys. The final list of a row shows the order of all its writes, so
// the checker needs no search. It reports these properties:
//
//   once     A key is in a row at most once, and only if its request put it
//   there. atomic   A request has taken effect in all its rows, or in none.
//   result   Each result agrees with the final lists, and with earlier results.
//   refusal  A refusal has a cause, and a refused request has no effect.
//   order    The requests are strictly serializable.

#ifndef TRIVET_TESTS_PARTS_CLUSTER_SIM_LIST_CHECKER_H_
#define TRIVET_TESTS_PARTS_CLUSTER_SIM_LIST_CHECKER_H_

#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/testing/violations.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// One call of CommitAsync or ReadAsync, or several overlapping calls of one
// request. The times are those of the simulation.
struct RecordedCall {
  absl::Duration begin;
  absl::Duration end;
  Cluster::Results results;
};

// The parts have different groups. The calls do not overlap, and are in order.
struct RecordedRequest {
  std::vector<Part> parts;
  std::vector<RecordedCall> calls;
};

struct ListHistory {
  std::map<std::string, RecordedRequest> requests;  // A read has a key too.
  std::map<std::string, std::string> final_lists;

  // A call that ends with kCancelled may take effect this long after its end.
  absl::Duration late_commit_max;
};

void CheckLists(const ListHistory& history, testing::Violations* violations);

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_CLUSTER_SIM_LIST_CHECKER_H_
