// SPDX-License-Identifier: Apache-2.0
//
// Declares what the examples in public headers expect from the reader's
// program. The examples are compiled but not linked, so nothing is defined.

#ifndef TRIVET_TESTS_HEADER_SNIPPET_CONTEXT_H_
#define TRIVET_TESTS_HEADER_SNIPPET_CONTEXT_H_

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/adapters/postgres/postgres_database.h"
#include "trivet/adapters/prometheus/lock_metrics.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/leader_election.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"
#include "trivet/ring/ring_diff.h"
#include "trivet/testing/conformance/executor_suite.h"
#include "trivet/testing/conformance/lock_backend_suite.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/exclusion_checker.h"
#include "trivet/testing/fencing_checker.h"
#include "trivet/testing/progress_checker.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"

namespace trivet::snippets {

using namespace ::trivet::testing;

// Stands for the reader's implementation of an interface.
template <typename Interface>
struct Implementation {
  Interface* operator&();
};

// Host.
extern Executor& executor;
extern Transport& net;
extern LogStore& log;
extern std::string data;
extern bool first_start_ever;
using MyLogStore = Implementation<LogStore>;
using MyTransport = Implementation<Transport>;

// Ring.
extern HashRing ring, before, after;
extern std::vector<RingNode> members;
extern std::string secret_from_my_config;
void Copy(const std::string& from, const std::string& to, TokenRange range);
void Send(const std::string& node, const std::string& request);
void Try(const RingNode& node);

// Lock.
extern LockBackend &backend, &one, &two, &three;
extern std::unique_ptr<LockClient> locks;
extern prometheus::Registry& registry;
extern Lease lease;
extern FencingGate gate;
extern FencingToken token;
extern std::string invoice;
using MyLockBackend = Implementation<LockBackend>;
using Scheduler = Implementation<LeaderEvents>;
void Transfer(FencingToken from, FencingToken to);
void Write(const std::string& bytes);
absl::Status WriteInvoice(const std::string& text, FencingToken fence);

// Transactions.
extern std::unique_ptr<PostgresDatabase> east_db, west_db;
extern pg_conn *east, *west;
extern Participant& shard_a;
extern Resource& tables;
extern Envelope envelope;
extern Coordinator& bank;
extern std::string key;
extern std::vector<Branch> branches;
extern absl::Duration timeout;
extern TxnId id;
extern std::string debit, credit;
extern PeerId self;
extern uint64_t epoch, call, ticket;
extern LogIndex index;
extern MonotonicTime now, deadline;
extern std::vector<CoordinatorMachine::Share> shares;
extern CoordinatorMachine::Effects todo;
using MyResource = Implementation<Resource>;
void Ship(const std::string& order);

// Shards.
extern VersionedStore& registers;
extern ShardHost& storage;
extern ShardNode& shard_node;
extern uint64_t seen;

// Testkit.
extern SimHost &host, &server;
extern uint64_t seed;
extern bool done;
extern Violations violations;
extern ExclusionChecker exclusion;
extern FencingChecker fencing;
extern ProgressChecker progress;
struct BankProcess {
  explicit BankProcess(SimHost& on);
};
struct MySubject : ExecutorSubject {
  Executor* executor() override;
  Pace pace() const override;
};
std::unique_ptr<ExecutorSubject> MakeMine();
std::unique_ptr<LockBackendSubject> MakeRedis();
bool NobodyInDoubt();

}  // namespace trivet::snippets

#endif  // TRIVET_TESTS_HEADER_SNIPPET_CONTEXT_H_
