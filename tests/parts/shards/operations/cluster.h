// SPDX-License-Identifier: Apache-2.0
//
// A key-value service that follows the guide, in virtual time and with default
// timing. Tests act as its operator. Nodes have names of one letter, and every
// start of a process uses the same options unless a test changes them.

#ifndef TRIVET_TESTS_PARTS_SHARDS_OPERATIONS_CLUSTER_H_
#define TRIVET_TESTS_PARTS_SHARDS_OPERATIONS_CLUSTER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/parts/shards/shard_report.h"
#include "trivet/parts/shards/shard_router.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace operations {

inline constexpr size_t kKeys = 200;

// Registers that can be copied, as a backup is.
struct Registers : VersionedStore {
  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected, std::string value,
                     Done<uint64_t> done) override;
  absl::Status CheckMedium() const override { return medium; }

  absl::Status medium;
  std::map<std::string, VersionedValue> values;
  absl::Status write_error;
  bool hangs = false;
  std::vector<std::function<void()>> hung;  // Each completes one such read.
  std::function<bool(const std::string& key)> is_denied;
  std::function<bool(const std::string& key, const std::string& value)>
      fails_write;
};

using Rows = std::map<std::string, int>;

struct Volume {
  std::map<ShardId, Rows> shards;
  Registers mark;
};

class Process;

// A machine, which runs one process at a time.
struct Machine {
  std::string id;  // Empty: the machine's name.
  std::string url = "store";
  std::string lock_url;  // Empty: the same.
  std::string zone;
  bool has_local = true;
  // Uses no register but the table, like a release without marks and status.
  bool is_old = false;
  std::function<void(ShardOptions*)> configure;
  Volume volume;
  bool is_full = false;       // Refuses data from other nodes.
  bool is_cut_off = false;    // It reaches the store, but no other node.
  bool is_deaf = false;       // Neither peers nor clients reach it.
  std::string misses;         // The names of the peers that it does not reach.
  bool is_slow = false;       // Its writes time out, but it takes whole shards.
  int slow_every = 1;         // With `is_slow`: only each nth write times out.
  absl::Status lease_error;   // Of each write to the store of locks.
  absl::Duration round_trip;  // To the store of the table.
  int writes = 0;
  Process* process = nullptr;
};

class ShardOperationsTest : public ::testing::Test {
 public:
  ShardOperationsTest();

  void Start(std::string_view names);
  void Kill(std::string_view names);
  void Pause(char name, absl::Duration span);
  void Wait(absl::Duration span) { sim_.RunFor(span); }
  // Fails the test if `goal` does not hold within ten minutes.
  bool Await(absl::FunctionRef<bool()> goal);

  // Starts the nodes, waits for balance, and sets every key to 1.
  void Begin(std::string_view names, uint32_t replicas);
  // Waits until exactly these machines share all copies.
  void Settle(std::string_view names);
  void Fill(int value);

  Volume& volume(char name) { return machines[name].volume; }
  ShardNode& node(char name);
  // The process that is a member under this id, or null.
  Process* Serving(const std::string& id);
  // Waits until the node's Health contains `text`.
  void ExpectHealth(char name, const std::string& text);
  ShardReport Report();
  ShardReport::Member Member(char name);
  // The notes of Diagnose, each as a line "NODE KIND: TEXT". Most tests leave
  // min_copies at 1, so its warning is left out.
  std::string Notes();
  void ExpectNote(const std::string& text);
  absl::Status CanStop(const std::string& id);
  absl::Status SetCopies(uint32_t copies);
  // Waits for the call that `start` makes.
  absl::Status RunTool(
      absl::FunctionRef<void(Executor*, ShardRouter::Done)> start);

  // These count keys. The first two make one attempt for each.
  size_t Write(int value);
  size_t Readable(int value);
  size_t Stored(char name, int value);
  // Every key is on as many volumes as it should be, and can be read.
  void ExpectAllCopies(std::string_view names, int value);

  ShardOptions options;
  bool notes_writes = false;
  bool notes_own_writes = false;  // On the leader's disk.
  bool equalizes_two = false;  // Open calls the follower with two replicas too.
  bool tells = true;
  bool has_send = true;  // Otherwise the hosts have the default Send.
  std::map<char, Machine> machines;
  std::map<std::string, Registers> stores;  // By URL.
  ShardRouter router{&stores["store"], "shards"};
  // Runs first in each call of a host, and may fail it. After kCancelled the
  // call never ends.
  std::function<absl::Status(char name, std::string_view call, ShardId)> fault;

 private:
  testing::Simulation sim_{1};
};

}  // namespace operations
}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_SHARDS_OPERATIONS_CLUSTER_H_
