// SPDX-License-Identifier: Apache-2.0
//
// ByHand: the baseline. It is two-phase commit on RocksDB's batches, with group
// commit, row locks and request keys. A request for one node is one batch. It
// has no recovery, resends, expiry or audits, and does not encode its messages.

#ifndef TRIVET_BENCH_EMBED_BY_HAND_H_
#define TRIVET_BENCH_EMBED_BY_HAND_H_

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/embed/rig.h"
#include "bench/embed/rocks.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet::embed {

class ByHand {
 public:
  explicit ByHand(Rig* rig) : rig_(rig), nodes_(rig->stores.size()) {
    for (size_t i = 0; i < nodes_.size(); ++i)
      nodes_[i].thread = std::thread([this, i] { Loop(i); });
  }
  ~ByHand() {
    for (Node& node : nodes_) {
      node.jobs.Post([&node] { node.stops = true; });
      node.thread.join();
    }
  }

  void Start(Request request) {
    const auto txn = std::make_shared<Txn>(Txn{std::move(request)});
    for (const Request::Row& row : txn->rows)
      Call(*txn, row, [this, txn, &row] { Prepare(txn, row); });
  }

 private:
  struct Txn : Request {
    size_t votes = 0;
    size_t acks = 0;
  };
  struct Lock {
    std::string sum;
    std::deque<Task> waiters;
  };
  struct Node {
    TaskQueue jobs;
    KeyValueStore::Writes batch;
    std::vector<Task> replies;  // They run on the loop, after the next sync.
    std::unordered_map<std::string, Lock> locks;
    bool must_sync = false;
    bool stops = false;
    std::thread thread;
  };

  void Call(const Txn& txn, const Request::Row& row, Task job) {
    if (row.node != txn.entry) rig_->messages += 2;
    nodes_[row.node].jobs.Post(std::move(job));
  }

  KeyValueStore::Value Get(size_t node, const std::string& key) {
    const auto found = nodes_[node].batch.find(key);
    return found != nodes_[node].batch.end() ? found->second
                                             : *rig_->stores[node].Get(key);
  }

  void Prepare(const std::shared_ptr<Txn>& txn, const Request::Row& row) {
    Node& node = nodes_[row.node];
    if (const auto held = node.locks.find(row.key); held != node.locks.end()) {
      held->second.waiters.emplace_back(
          [this, txn, &row] { Prepare(txn, row); });
      return;
    }
    Require(!Get(row.node, "k" + txn->key).has_value(), "a repeated key");
    const std::string sum = PlusOne(Get(row.node, row.key));
    node.must_sync = true;
    if (txn->rows.size() == 1) {
      node.batch[row.key] = node.batch["k" + txn->key] = sum;
      return node.replies.push_back(txn->done);
    }
    node.locks[row.key].sum = sum;
    node.batch["p" + txn->key] =
        absl::StrCat(txn->entry, " ", row.key, " ", sum);
    node.replies.emplace_back([this, txn] {
      if (++txn->votes == txn->rows.size())
        nodes_[txn->entry].jobs.Post([this, txn] { Decide(txn); });
    });
  }

  void Decide(const std::shared_ptr<Txn>& txn) {
    Node& node = nodes_[txn->entry];
    node.batch["d" + txn->key] =
        absl::StrCat(txn->rows[0].node, txn->rows[1].node);
    node.must_sync = true;
    node.replies.emplace_back([this, txn] {
      for (const Request::Row& row : txn->rows)
        Call(*txn, row, [this, txn, &row] { Commit(txn, row); });
      txn->done();
    });
  }

  // The commit and its ack wait for another job's sync.
  void Commit(const std::shared_ptr<Txn>& txn, const Request::Row& row) {
    Node& node = nodes_[row.node];
    Lock lock = std::move(node.locks.extract(row.key).mapped());
    node.batch[row.key] = node.batch["k" + txn->key] = lock.sum;
    node.batch["p" + txn->key] = std::nullopt;
    node.replies.emplace_back([txn, entry = &nodes_[txn->entry]] {
      if (++txn->acks == txn->rows.size())
        entry->jobs.Post(
            [txn, entry] { entry->batch["d" + txn->key] = std::nullopt; });
    });
    for (const Task& waiter : lock.waiters) waiter();
  }

  void Loop(size_t id) {
    Node& node = nodes_[id];
    while (!node.stops) {
      const bool is_idle = !node.jobs.Run();
      node.jobs.Run(0);
      if (node.batch.empty() || !(node.must_sync || is_idle || node.stops))
        continue;
      rig_->stores[id]
          .WriteAndSync(std::exchange(node.batch, {}))
          .IgnoreError();
      node.must_sync = false;
      rig_->loop.Post([replies = std::exchange(node.replies, {})] {
        for (const Task& reply : replies) reply();
      });
    }
  }

  Rig* const rig_;
  std::vector<Node> nodes_;
};

}  // namespace trivet::embed

#endif  // TRIVET_BENCH_EMBED_BY_HAND_H_
