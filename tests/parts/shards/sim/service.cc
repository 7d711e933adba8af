// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/shards/sim/service.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/shards/table/cluster_format.h"
#include "tests/mutants/mutant.h"
#include "tests/parts/shards/sim/audit.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/parts/shards/shard_node.h"
#include "trivet/parts/shards/shard_options.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
namespace {

using testing::SimHost;

// Runs `act` at the shared store, and passes its result or a time-out to
// `done`.
template <typename Act, typename Done>
void AtStore(SimHost& host, Act act, Done done) {
  const auto result = std::make_shared<decltype(act())>();
  host.Call(
      SimHost::kWorld,
      [result, act = std::move(act)](SimHost::Reply reply) {
        *result = act();
        std::move(reply)();
      },
      [result, done = std::move(done)](const absl::Status& status) mutable {
        std::move(done)(status.ok() ? *result : status);
      });
}

}  // namespace

void SimCluster::Call(SimHost& from, const std::string& to,
                      const Request& request, const Reply& done) {
  if (from.Strikes("doubled request", from.faults().envelope_duplication, to))
    Call(from, to, request, [](const absl::Status&) {});
  const auto result = std::make_shared<absl::Status>();
  from.Call(
      to,
      [this, to, request, result](SimHost::Reply reply) {
        if (running.count(to) == 0) return;
        request(*running[to],
                [result, back = std::make_shared<SimHost::Reply>(
                             std::move(reply))](const absl::Status& status) {
                  *result = status;
                  std::move (*back)();
                });
      },
      [result, done](const absl::Status& status) {
        done(status.ok() ? *result : status);
      });
}

void SimCluster::CheckLeaders() {
  if (!leases_hold) return;
  for (const auto& [id, service] : running) {
    for (const std::string& key : keys) {
      if (service->node().Read(key, 0).status().ok())
        audit.CheckLeader(id, service->node().ShardOf(key));
    }
  }
}

void SimLocalStore::Get(std::string key, Done<VersionedValue> done) {
  std::move(done)(stored_[key]);
}

void SimLocalStore::CompareAndSet(std::string key, uint64_t expected,
                                  std::string value, Done<uint64_t> done) {
  if (!host_.IsUp()) return;
  if (host_.Strikes("crash before mark", 0.01)) return host_.Crash();
  stored_[key] = {std::move(value), expected + 1};
  if (host_.Strikes("crash after mark", 0.01)) return host_.Crash();
  std::move(done)(expected + 1);
}

void SimTableStore::Get(std::string key, Done<VersionedValue> done) {
  AtStore(
      host_,
      [&audit = cluster_->audit, key] {
        return absl::StatusOr<VersionedValue>(
            key == "shards" ? audit.stored : audit.registers[key]);
      },
      std::move(done));
}

void SimTableStore::CompareAndSet(std::string key, uint64_t expected,
                                  std::string value, Done<uint64_t> done) {
  AtStore(
      host_,
      [cluster = cluster_, host = &host_, start = host_.starts(), key, expected,
       value]() -> absl::StatusOr<uint64_t> {
        if (key != "shards") {
          VersionedValue& stored = cluster->audit.registers[key];
          if (stored.version != expected)
            return absl::AbortedError("another version");
          if (key == internal::HeadKey("shards"))
            cluster->audit.CheckHeadWrite(std::string(host->name()));
          stored = {value, expected + 1};
          return stored.version;
        }
        auto version = cluster->audit.CompareAndSet(
            std::string(host->name()), expected, value,
            host->IsUp() && host->starts() == start);
        if (version.ok()) cluster->CheckLeaders();
        return version;
      },
      std::move(done));
}

SimService::SimService(SimCluster* cluster, SimHost* host, uint32_t weight)
    : cluster_(*cluster),
      audit_(cluster->audit),
      host_(*host),
      id_(host->name()),
      store_(cluster, host),
      local_(&cluster->locals[id_], host),
      locks_(host->executor(), host->versioned_store()) {
  if (!cluster->options.kept_data) {
    audit_.disks.erase(id_);
    audit_.wiped.insert(id_);
  }
  ShardOptions options = cluster->options;
  options.event_log = &silent_;
  if (audit_.has_marks) options.local = &local_;
  if (cluster->uses_on_lost) {
    options.on_lost = [this](ShardId shard) {
      CheckOwner(shard);
      cluster_.owners.erase(shard);
    };
  }
  node_ = *ShardNode::Join(
      host->executor(), &store_, &locks_, this,
      {id_, weight, cluster->zones.count(id_) > 0 ? cluster->zones[id_] : ""},
      options);
  cluster_.running[id_] = this;
}

SimService::~SimService() { cluster_.running.erase(id_); }

void SimService::Put(const std::string& key, uint64_t value, uint64_t seen,
                     const Reply& done) {
  auto admitted = node_->Write(key, seen);
  if (!admitted.ok()) return done(admitted.status());
  const auto pass = Hold(*std::move(admitted));
  if (pass->others().size() + 1 < cluster_.options.min_copies)
    audit_.violations.Add("Floor", audit_.Describe());
  CheckOwner(pass->shard());
  const Reply finish = [this, pass, key, value,
                        done](const absl::Status& copied) {
    if (!copied.ok()) return done(copied);
    OnDisk([this, pass, key, value, done] {
      uint64_t& row = rows(pass->shard())[key];
      row = std::max(row, value);
      unsent_[pass->shard()].insert(key);
      audit_.Acknowledge(pass->shard(), key, value);
      ++audit_.counters["writes"];
      done(Note(*pass, id_, absl::OkStatus()));
    });
  };
  // A repeated request is answered from the leader's rows alone.
  if (rows(pass->shard())[key] >= value) return finish(absl::OkStatus());
  if (audit_.in_database)
    return WriteDatabase(pass->NextStamp(), {{key, value}}, finish);
  WriteOthers(pass, pass->NextStamp(), {{key, value}}, 0, finish);
}

void SimService::WriteOthers(const std::shared_ptr<ShardNode::Pass>& pass,
                             const ShardStamp& stamp, const Rows& data,
                             size_t index, const Reply& done) {
  if (index == pass->others().size()) return done(absl::OkStatus());
  Replicate(stamp, {pass->others()[index]}, data, /*replace=*/false,
            [this, pass, stamp, data, index, done](const absl::Status& copied) {
              const absl::Status status =
                  Note(*pass, pass->others()[index], copied);
              if (!status.ok()) return done(status);
              WriteOthers(pass, stamp, data, index + 1, done);
            });
}

absl::Status SimService::Note(const ShardNode::Pass& pass,
                              const std::string& node, absl::Status result) {
  if (node == cluster_.slow) result = absl::DeadlineExceededError("too slow");
  if (cluster_.notes_writes) node_->NoteWrite(pass, node, result);
  return result;
}

// S57
void SimService::CheckOwner(ShardId shard) {
  const auto owner = cluster_.owners.find(shard);
  if (cluster_.uses_on_lost &&
      (owner == cluster_.owners.end() || owner->second != id_))
    audit_.violations.Add("OneOwner", id_ + " does not own its shard");
}

absl::Status SimService::Get(const std::string& key, uint64_t seen) {
  absl::Status status = node_->Read(key, seen).status();
  const ShardId shard = node_->ShardOf(key);
  if (status.ok() && cluster_.leases_hold) {
    audit_.CheckLeader(id_, shard);
    audit_.Acknowledge(shard, key, rows(shard)[key]);
  }
  return status;
}

void SimService::Open(const ShardStamp& stamp, std::vector<std::string> copies,
                      Done done) {
  audit_.CheckOpen(id_, stamp, copies);
  if (copies[0] == id_) {
    cluster_.owners.emplace(stamp.shard, id_);
    CheckOwner(stamp.shard);
  }
  if (audit_.has_marks) CheckSaved(stamp);
  if (cluster_.crashing == id_) return host_.Crash();
  const Reply reply = BeginCall(stamp.shard, std::move(done));
  if (audit_.in_database) {
    return WriteDatabase(
        stamp, {}, [this, stamp, reply](const absl::Status& fenced) {
          if (fenced.ok())
            rows(stamp.shard) =
                audit_.disks[ShardAudit::kDatabase][stamp.shard];
          reply(fenced);
        });
  }
  if (cluster_.options.replicas < 3 || copies[0] != id_ ||
      TRIVET_MUTANT(shards_s14))
    return reply(absl::OkStatus());
  Replicate(stamp, {copies.begin() + 1, copies.end()}, rows(stamp.shard),
            /*replace=*/true, reply);
}

// S33
void SimService::CheckSaved(const ShardStamp& stamp) {
  const internal::NodeRecord record =
      *internal::DecodeRecord(cluster_.locals[id_][internal::kLocalRecordKey]);
  if (record.HeldEpoch(stamp.shard) < stamp.epoch)
    audit_.violations.Add("Unsaved",
                          id_ + " opened an epoch that its record lacks");
}

void SimService::Send(const ShardStamp& stamp, std::string to, Done done) {
  const Reply reply = BeginCall(stamp.shard, std::move(done));
  if (audit_.in_database) return reply(absl::OkStatus());
  if (cluster_.bad_shard == stamp.shard)
    return reply(absl::InternalError("bad sector"));
  if (cluster_.sends_ahead) {
    return Replicate(stamp, {to}, TakeUnsent(stamp.shard, SIZE_MAX),
                     /*replace=*/false, reply);
  }
  Replicate(stamp, {to}, rows(stamp.shard), /*replace=*/true, reply);
}

void SimService::SendAhead(const ShardStamp& stamp, std::string to, bool first,
                           More done) {
  if (!cluster_.sends_ahead) return std::move(done)(false);
  const ShardId shard = stamp.shard;
  if (!in_piece_.insert(shard).second || in_call_.count(shard) > 0)
    audit_.violations.Add("Overlap", "a piece overlaps another call");
  for (const auto& [key, value] : rows(shard)) {
    if (first) unsent_[shard].insert(key);
  }
  const Rows piece = TakeUnsent(shard, 1);
  ++audit_.counters["pieces"];
  const Reply finish = [this, shard, piece,
                        more = std::make_shared<More>(std::move(done))](
                           const absl::Status& status) {
    in_piece_.erase(shard);
    if (!status.ok()) return std::move(*more)(status);
    for (const auto& [key, value] : piece) {
      if (TRIVET_MUTANT(shards_s20)) unsent_[shard].erase(key);
    }
    std::move (*more)(unsent_[shard].size() > 1);
  };
  if (host_.Strikes("repeated piece", 0.1, to)) {
    host_.executor()->PostAt(
        host_.executor()->Now() + absl::Milliseconds(host_.Draw("late") % 600),
        [this, stamp, to, piece, first] {
          Replicate(stamp, {to}, piece, first, [](const absl::Status&) {});
        });
  }
  // Slow enough for writes and late requests to come in between.
  Replicate(stamp, {to}, piece, /*replace=*/first,
            [this, finish](const absl::Status& status) {
              host_.executor()->PostAt(
                  host_.executor()->Now() +
                      absl::Milliseconds(host_.Draw("piece") % 300),
                  [finish, status] { finish(status); });
            });
}

Rows SimService::TakeUnsent(ShardId shard, size_t most) {
  Rows taken;
  std::set<std::string>& keys = unsent_[shard];
  for (; !keys.empty() && taken.size() < most; keys.erase(keys.begin()))
    taken[*keys.begin()] = rows(shard)[*keys.begin()];
  return taken;
}

void SimService::Drop(ShardId shard, Done done) {
  OnDisk([this, shard, reply = BeginCall(shard, std::move(done))] {
    rows(shard).clear();
    audit_.CheckCopies(shard);
    reply(absl::OkStatus());
  });
}

void SimService::Tell(std::string to, uint64_t version) {
  if (!cluster_.tells) return;
  cluster_.Call(
      host_, to,
      [version](SimService& peer, const Reply&) { peer.node().Heard(version); },
      [](const absl::Status&) {});
}

SimService::Reply SimService::BeginCall(ShardId shard, Done done) {
  if (!in_call_.insert(shard).second || in_piece_.count(shard) > 0 ||
      !last_pass_[shard].expired())
    audit_.violations.Add("Overlap",
                          "a call of the host overlaps another, or a pass");
  return [this, shard, shared = std::make_shared<Done>(std::move(done))](
             const absl::Status& status) {
    in_call_.erase(shard);
    std::move (*shared)(status);
  };
}

std::shared_ptr<ShardNode::Pass> SimService::Hold(ShardNode::Pass pass) {
  auto held = std::make_shared<ShardNode::Pass>(std::move(pass));
  if (in_call_.count(held->shard()) > 0)
    audit_.violations.Add("Overlap", "a pass began during a call of the host");
  last_pass_[held->shard()] = held;
  return held;
}

void SimService::OnDisk(std::function<void()> change) {
  disk_free_at_ = std::max(disk_free_at_, host_.executor()->Now()) +
                  absl::Microseconds(20 + host_.Draw("disk") % 3000);
  host_.executor()->PostAt(disk_free_at_, std::move(change));
}

void SimService::Replicate(const ShardStamp& stamp,
                           const std::vector<std::string>& to, const Rows& data,
                           bool replace, const Reply& done) {
  if (to.empty()) return done(absl::OkStatus());
  cluster_.Call(
      host_, to[0],
      [=](SimService& peer, const Reply& reply) {
        peer.Receive(stamp, data, replace, reply);
      },
      [this, stamp, to, data, replace, done](const absl::Status& status) {
        if (!status.ok()) return done(status);
        Replicate(stamp, {to.begin() + 1, to.end()}, data, replace, done);
      });
}

void SimService::Receive(const ShardStamp& stamp, const Rows& data,
                         bool replace, const Reply& done) {
  auto admitted = node_->Admit(stamp);
  if (!admitted.ok()) return done(admitted.status());
  OnDisk([this, pass = Hold(*std::move(admitted)), data, replace, done] {
    if (replace) rows(pass->shard()).clear();
    for (const auto& [key, value] : data) rows(pass->shard())[key] = value;
    audit_.CheckCopies(pass->shard());
    done(absl::OkStatus());
  });
}

void SimService::WriteDatabase(const ShardStamp& stamp, const Rows& data,
                               const Reply& done) {
  AtStore(
      host_,
      [cluster = &cluster_, stamp, data] {
        auto& fence = cluster->fences[stamp.shard];
        const bool is_stale = std::pair(stamp.epoch, stamp.order) < fence;
        if (is_stale && !TRIVET_MUTANT(shards_s13))
          return absl::FailedPreconditionError("fenced");
        fence = {stamp.epoch, stamp.order};
        for (const auto& [key, value] : data)
          cluster->audit.disks[ShardAudit::kDatabase][stamp.shard][key] = value;
        cluster->audit.CheckCopies(stamp.shard);
        return absl::OkStatus();
      },
      done);
}

}  // namespace trivet
