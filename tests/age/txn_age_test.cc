// SPDX-License-Identifier: Apache-2.0
//
// What a Coordinator and a Participant keep for past transactions.

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/txn/audit/markers.h"
#include "tests/age/aging.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet::age::txn_age_test {
namespace {

constexpr char kStuck[] = "stuck";

// Stores only markers, and deletes them as soon as an audit allows it. Never
// applies the work kStuck.
class MarkersResource : public Resource, private internal::Markers {
 public:
  explicit MarkersResource(Executor* executor) : executor_(executor) {}

  absl::Status Fence(const std::string& /*participant*/, Epoch epoch) override {
    EXPECT_TRUE(TakeWaivers(epoch).has_value());
    return absl::OkStatus();
  }

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    std::move(done)(std::vector<TxnId>(prepared_.begin(), prepared_.end()));
  }

  void Prepare(const TxnId& id, std::string /*work*/,
               absl::AnyInvocable<void(Vote) &&> done) override {
    prepared_.insert(id);
    std::move(done)(Vote::kYes);
  }

  void Apply(const TxnId& id, Decision /*decision*/, std::string work,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    if (work == kStuck) return std::move(done)(absl::InternalError(kStuck));
    prepared_.erase(id);
    markers_[id.coordinator].insert(id.number);
    std::move(done)(absl::OkStatus());
  }

  absl::Duration audit_time;

 private:
  internal::Markers* markers() override { return this; }

  void Audit(const std::string& coordinator, AuditRequest request,
             AuditDone done) override {
    std::set<TxnNumber>& kept = markers_[coordinator];
    kept.erase(kept.begin(), kept.lower_bound(request.advance_to));
    executor_->PostAt(executor_->Now() + audit_time,
                      [reply = std::move(done)]() mutable {
                        AuditResult result;
                        result.is_conclusive = true;
                        std::move(reply)(result);
                      });
  }

  absl::StatusOr<internal::RepairAccess> OpenForRepair(
      const std::string& /*participant*/) override {
    return absl::UnimplementedError("the markers are only in memory");
  }

  Executor* const executor_;
  std::set<TxnId> prepared_;
  std::map<std::string, std::set<TxnNumber>> markers_;
};

struct TxnAgeTest : ::testing::Test {
  void SetUp() override {
    ParticipantOptions options;
    options.event_log = &silent;
    Participant::OpenAsync(
        shard.executor(), shard.transport(), shard.log("log"), &resource,
        "shard", options,
        [this](auto opened) { participant = std::move(opened).value(); });
    sim.RunFor(absl::Seconds(1));
    ASSERT_NE(participant, nullptr);
    shard.OnReceive("shard", [this](Envelope envelope) {
      participant->Receive(std::move(envelope));
    });
    ReplaceCoordinator("bank");
  }
  void TearDown() override { sim.EndAllProcesses(); }

  void ReplaceCoordinator(const std::string& name) {
    bank.OnReceive(std::exchange(bank_name, name), nullptr);
    CoordinatorOptions options;
    options.event_log = &silent;
    coordinator = Coordinator::Open(bank.executor(), bank.transport(),
                                    bank.log(name), name, options)
                      .value();
    bank.OnReceive(name, [this](Envelope envelope) {
      coordinator->Receive(std::move(envelope));
    });
  }

  void Commit(std::string work, const Done& done) const {
    coordinator->TryCommitAsync(
        {{"shard", std::move(work)}},
        [done](const CommitResult& result) { done(result.status()); });
  }

  Load LoadOf(size_t payload_bytes) const {
    return {absl::Minutes(1), 6000,
            [this, payload_bytes](int /*number*/, const Done& done) {
              Commit(std::string(payload_bytes, 'w'), done);
            }};
  }

  const EventLog silent{[](const LogEvent& /*event*/) {}};
  testing::Simulation sim{1};
  testing::SimHost& bank = AddHost(&sim, "bank");
  testing::SimHost& shard = AddHost(&sim, "shard");
  MarkersResource resource{shard.executor()};
  std::unique_ptr<Participant> participant;
  std::string bank_name = "bank";
  std::unique_ptr<Coordinator> coordinator;
};

TEST_F(TxnAgeTest, Healthy) { ExpectLevelCosts(&sim, LoadOf(100)); }

TEST_F(TxnAgeTest, MarkersExpireThoughAuditsAreSlow) {
  resource.audit_time = absl::Seconds(2);
  ExpectLevelCosts(&sim, LoadOf(100));
}

// The participant remembers each later branch, up to `max_remembered_bytes`.
TEST_F(TxnAgeTest, OneStuckCommitCostsLaterOnesNoPayload) {
  Commit(kStuck, [](const absl::Status& status) { EXPECT_TRUE(status.ok()); });
  Load load = LoadOf(30'000);  // Each quarter needs a compaction.
  load.kept_bytes_max = 4096;
  ExpectLevelCosts(&sim, load);
}

// Each coordinator leaves its log, its horizon and its last markers.
TEST_F(TxnAgeTest, CoordinatorsKeepChanging) {
  constexpr int kCommitsEach = 15;
  const auto start = [this](int number, const Done& done) {
    if (number % kCommitsEach == 0)
      ReplaceCoordinator(absl::StrCat("bank", number));
    Commit("work", done);
  };
  ExpectLevelCosts(&sim,
                   {absl::Minutes(10), 3000, start, 16384.0 / kCommitsEach});
}

}  // namespace
}  // namespace trivet::age::txn_age_test
