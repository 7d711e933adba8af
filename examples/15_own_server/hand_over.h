// SPDX-License-Identifier: Apache-2.0
//
// HandOver: moves all rows of this node that have a new owner. After an error
// or a crash, run it again.
//
// Thread safety: call it on the loop's thread. Destroy the Host first.

#ifndef OWN_SERVER_HAND_OVER_H_
#define OWN_SERVER_HAND_OVER_H_

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "owners.h"
#include "routing.h"
#include "trivet/embed.h"

class HandOver {
 public:
  HandOver(trivet::embed::Host* host, trivet::embed::KeyValueStore* store,
           Owners* owners, Routing* routing)
      : host_(host), store_(store), owners_(owners), routing_(routing) {}

  // After OK, the node has no such row, and gets no further one.
  void Run(const Routing::Moved& done) {
    if (owners_->before() == owners_->after())
      return done(absl::FailedPreconditionError("no node joins or leaves"));
    waiters_.push_back(done);
    if (waiters_.size() > 1) return;
    Store(owners_->during(), [this] {
      owners_->BeginHandOver();
      // A node votes in order. After this commit, Status() therefore lists each
      // earlier branch that is unfinished.
      routing_->PutHere(kStageRow, owners_->during(),
                        [this](const absl::Status& put) {
                          put.ok() ? Await(Unfinished()) : End(put);
                        });
    });
  }

 private:
  // This also brings all earlier commits into the store.
  void Store(const std::string& stage, const std::function<void()>& next) {
    host_->TransactAsync(
        [=](trivet::embed::Rows& rows) {
          rows.Put(kStageRow, stage);
          return "";
        },
        kTimeout,
        [=](const absl::StatusOr<std::string>& stored) {
          stored.ok() ? next() : End(stored.status());
        });
  }

  std::set<trivet::TxnId> Unfinished() const {
    std::set<trivet::TxnId> ids;
    const trivet::embed::HostStatus status = host_->Status();
    for (const auto& branch : status.participant.unfinished)
      ids.insert(branch.id);
    return ids;
  }

  // A branch from before the hand-over may create a row that no scan shows yet.
  void Await(const std::set<trivet::TxnId>& earlier) {
    for (const trivet::TxnId& id : Unfinished()) {
      if (earlier.count(id) == 0) continue;
      trivet::Executor* const loop = host_->executor();
      return loop->PostAt(loop->Now() + absl::Milliseconds(100),
                          [=] { Await(earlier); });
    }
    Store(owners_->during(), [this] { MoveFrom(std::string(1, '\0')); });
  }

  // The scan is inside a local transaction, so it runs on the store's thread.
  void MoveFrom(const std::string& first) {
    const auto page = std::make_shared<std::set<std::string>>();
    host_->TransactAsync(
        [=](trivet::embed::Rows&) -> absl::StatusOr<std::string> {
          const auto entries = store_->Scan(first, kStageRow, 64);
          if (!entries.ok()) return entries.status();
          for (const auto& [row, value] : *entries) {
            if (!owners_->Check(row).ok()) page->insert(row);
          }
          return entries->empty() ? "" : entries->back().first + '\0';
        },
        kTimeout,
        [=](const absl::StatusOr<std::string>& next) {
          if (!next.ok()) return End(next.status());
          if (next->empty())
            return Store(owners_->after(), [this] { End(absl::OkStatus()); });
          routing_->MoveAll(*page, [=](const absl::Status& moved) {
            moved.ok() ? MoveFrom(*next) : End(moved);
          });
        });
  }

  void End(const absl::Status& result) {
    for (const Routing::Moved& done : std::exchange(waiters_, {})) done(result);
  }

  trivet::embed::Host* const host_;
  trivet::embed::KeyValueStore* const store_;
  Owners* const owners_;
  Routing* const routing_;
  std::vector<Routing::Moved> waiters_;
};

#endif  // OWN_SERVER_HAND_OVER_H_
