// SPDX-License-Identifier: Apache-2.0

#include "tests/overload/rows.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/overload/coordinator_service.h"
#include "tests/overload/lock_service.h"
#include "tests/overload/node_services.h"
#include "tests/overload/rule.h"
#include "tests/overload/service.h"

namespace trivet {
namespace overload {
namespace {

constexpr Keys kHot = Keys::kHot;
constexpr Keys kSpread = Keys::kSpread;

Row OfLocks(std::string name, LockStore store, LockCall method, Keys keys,
            Promise promise = Promise::kWholeRule) {
  const std::map<LockCall, std::string> entry_points = {
      {LockCall::kLock, "lock_client.h:LockAsync"},
      {LockCall::kTryLock, "lock_client.h:TryLockAsync"},
      {LockCall::kLockAll, "lease_set.h:LockAllAsync"},
      {LockCall::kJob, "lock_client.h:LockOncePerAsync"},
      {LockCall::kSemaphore, "lock_client.h:LockSharedAsync"}};
  return {std::move(name), entry_points.at(method), promise,
          [=](const Environment& env) {
            return NewLockService(env, store, method, keys);
          }};
}

Row OfCoordinator(std::string name, TxnCall method, Keys first, Keys second,
                  Promise promise = Promise::kWholeRule) {
  return {std::move(name),
          method == TxnCall::kTryCommit ? "coordinator.h:TryCommitAsync"
                                        : "coordinator.h:CommitAsync",
          promise, [=](const Environment& env) {
            return NewCoordinatorService(env, method, first, second);
          }};
}

Row OfCluster(std::string name, Via via, NodeCall method,
              const std::vector<Keys>& keys,
              Promise promise = Promise::kWholeRule) {
  std::string entry_point = "cluster.h:CommitAsync";
  if (method == NodeCall::kRead) entry_point = "cluster.h:ReadAsync";
  if (method == NodeCall::kTransact) entry_point = "cluster.h:TransactAsync";
  return {std::move(name), entry_point, promise, [=](const Environment& env) {
            return NewClusterService(env, via, method, keys);
          }};
}

Row OfReplicas(std::string name, NodeCall method, Keys keys) {
  std::string entry_point = "replicated_rows.h:CommitAsync";
  if (method == NodeCall::kRead) entry_point = "replicated_rows.h:ReadAsync";
  if (method == NodeCall::kList) entry_point = "replicated_rows.h:ListAsync";
  return {std::move(name), entry_point, Promise::kWholeRule,
          [=](const Environment& env) {
            return NewReplicaService(env, method, keys);
          }};
}

std::vector<Row> LockRows() {
  constexpr LockStore kQueue = LockStore::kQueue;
  constexpr LockStore kCas = LockStore::kCas;
  constexpr LockStore kSlow = LockStore::kSlowCas;
  constexpr LockCall kLock = LockCall::kLock;
  constexpr LockCall kSemaphore = LockCall::kSemaphore;
  return {
      OfLocks("lock_spread", kQueue, kLock, kSpread),
      OfLocks("lock_hot", kQueue, kLock, kHot),
      OfLocks("try_lock_spread", kQueue, LockCall::kTryLock, kSpread),
      OfLocks("lock_all_hot", kQueue, LockCall::kLockAll, kHot),
      OfLocks("job_spread", kQueue, LockCall::kJob, kSpread),
      OfLocks("semaphore", kQueue, kSemaphore, kHot),
      OfLocks("cas_spread", kCas, kLock, kSpread),
      OfLocks("cas_hot", kCas, kLock, kHot),
      OfLocks("cas_semaphore", kCas, kSemaphore, kHot),
      OfLocks("slow_cas_spread", kSlow, kLock, kSpread),
      OfLocks("slow_cas_hot", kSlow, kLock, kHot),
      OfLocks("slow_cas_semaphore", kSlow, kSemaphore, kHot,
              Promise::kOnlyLeases),
  };
}

std::vector<Row> CoordinatorRows() {
  constexpr TxnCall kCommit = TxnCall::kCommit;
  constexpr TxnCall kInLine = TxnCall::kCommitInLine;
  return {
      OfCoordinator("try_commit_spread", TxnCall::kTryCommit, kSpread, kSpread),
      OfCoordinator("try_commit_hot", TxnCall::kTryCommit, kHot, kSpread,
                    Promise::kNoGoodput),
      OfCoordinator("commit_spread", kCommit, kSpread, kSpread),
      OfCoordinator("commit_hot", kCommit, kHot, kSpread, Promise::kSecondHalf),
      OfCoordinator("commit_hot_line", kInLine, kHot, kSpread),
      OfCoordinator("commit_two_hot", kCommit, kHot, kHot,
                    Promise::kSecondHalf),
      OfCoordinator("commit_two_hot_line", kInLine, kHot, kHot),
      OfCoordinator("commit_beside_hot", kCommit, kHot, kSpread,
                    Promise::kBystanders),
      OfCoordinator("commit_beside_hot_line", kInLine, kHot, kSpread,
                    Promise::kBystanders),
  };
}

std::vector<Row> ClusterRows() {
  constexpr Via kOthers = Via::kOtherNodes;
  constexpr Via kAny = Via::kAnyNode;
  constexpr NodeCall kWrite = NodeCall::kWrite;
  constexpr NodeCall kInLine = NodeCall::kWriteInLine;
  return {
      OfCluster("local_spread", Via::kOwner, kWrite, {kSpread}),
      OfCluster("local_hot", Via::kOwner, kWrite, {kHot}),
      OfCluster("transact_spread", Via::kOwner, NodeCall::kTransact, {kSpread}),
      OfCluster("forwarded_spread", kOthers, kWrite, {kSpread}),
      OfCluster("forwarded_hot", kOthers, kWrite, {kHot}),
      OfCluster("any_node_hot", kAny, kWrite, {kHot}),
      OfCluster("pair_spread", kAny, kWrite, {kSpread, kSpread}),
      OfCluster("pair_hot", kAny, kWrite, {kHot, kSpread},
                Promise::kSecondHalf),
      OfCluster("pair_hot_line", kAny, kInLine, {kHot, kSpread}),
      OfCluster("pair_two_hot", kAny, kWrite, {kHot, kHot},
                Promise::kSecondHalf),
      OfCluster("pair_beside_hot", kAny, kWrite, {kHot, kSpread},
                Promise::kBystanders),
      OfCluster("pair_beside_hot_line", kAny, kInLine, {kHot, kSpread},
                Promise::kBystanders),
      OfCluster("read_spread", kOthers, NodeCall::kRead, {kSpread}),
      OfCluster("read_hot", kOthers, NodeCall::kRead, {kHot}),
  };
}

std::vector<Row> ReplicaRows() {
  return {
      OfReplicas("replica_write_spread", NodeCall::kWrite, kSpread),
      OfReplicas("replica_write_hot", NodeCall::kWrite, kHot),
      OfReplicas("replica_read_spread", NodeCall::kRead, kSpread),
      OfReplicas("replica_read_hot", NodeCall::kRead, kHot),
      OfReplicas("replica_list", NodeCall::kList, kSpread),
  };
}

// Without a cost of work, the rows without contention would scale for ever. So
// each has a twin whose nodes can serve only 500 requests a second.
void AddBusyRows(std::vector<Row>* rows) {
  for (const char* const name :
       {"lock_spread", "try_lock_spread", "job_spread", "try_commit_spread",
        "commit_spread", "local_spread", "transact_spread", "forwarded_spread",
        "pair_spread", "read_spread", "replica_write_spread",
        "replica_read_spread"}) {
    Row busy =
        *std::find_if(rows->begin(), rows->end(),
                      [name](const Row& row) { return row.name == name; });
    if (busy.name == "try_commit_spread") busy.promise = Promise::kNoGoodput;
    if (busy.name == "pair_spread") busy.promise = Promise::kAfterFirstWave;
    busy.name += "_busy";
    busy.work = absl::Milliseconds(2);
    rows->push_back(std::move(busy));
  }
}

}  // namespace

std::vector<Row> AllRows() {
  std::vector<Row> all;
  for (const std::vector<Row>& rows :
       {LockRows(), CoordinatorRows(), ClusterRows(), ReplicaRows()})
    all.insert(all.end(), rows.begin(), rows.end());
  AddBusyRows(&all);
  return all;
}

}  // namespace overload
}  // namespace trivet
