// SPDX-License-Identifier: Apache-2.0
//
// A coordinator and its participants in virtual time, over a network, logs and
// resources that a test can look into and disturb.
//
//   DriverWorld world({"a", "b"});
//   const Answer answer = world.Begin({{"a", "debit"}, {"b", "credit"}});
//   world.executor.RunUntilIdle();
//   EXPECT_EQ(answer.decision(), Decision::kCommit);

#ifndef TRIVET_TESTS_TXN_DRIVER_FIXTURE_H_
#define TRIVET_TESTS_TXN_DRIVER_FIXTURE_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/mutex.h"
#include "src/txn/outcome.h"
#include "src/txn/status/role_problems.h"
#include "tests/support/manual_executor.h"
#include "tests/support/memory_log_store.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {

// Delivers by a task of the executor, or inside Send.
class TestNet final : public Transport {
 public:
  enum class Delivery { kPosted, kInline };

  explicit TestNet(Executor* executor, Delivery delivery = Delivery::kPosted)
      : executor_(executor), delivery_(delivery) {}

  void Connect(const std::string& role,
               std::function<void(Envelope)> receiver) {
    internal::MutexLock lock(&mu_);
    receivers_[role] = std::move(receiver);
  }
  void Disconnect(const std::string& role) {
    internal::MutexLock lock(&mu_);
    receivers_.erase(role);
  }

  void Send(Envelope envelope) override {
    if (on_send) on_send(envelope);
    if (lose && lose(envelope)) return;
    if (delivery_ == Delivery::kInline) return Deliver(std::move(envelope));
    executor_->Post([this, envelope = std::move(envelope)]() mutable {
      Deliver(std::move(envelope));
    });
  }

  absl::Status CheckRoute(const std::string& /*from*/, const std::string& to,
                          size_t payload_size) const override {
    return check_route ? check_route(to, payload_size) : absl::OkStatus();
  }

  void Deliver(Envelope envelope) {
    std::function<void(Envelope)> receiver;
    {
      internal::MutexLock lock(&mu_);
      const auto it = receivers_.find(envelope.to);
      if (it == receivers_.end()) return;
      receiver = it->second;
    }
    receiver(std::move(envelope));
  }

  std::function<void(const Envelope&)> on_send;
  std::function<bool(const Envelope&)> lose;
  std::function<absl::Status(const std::string& to, size_t size)> check_route;

 private:
  Executor* const executor_;
  const Delivery delivery_;
  internal::Mutex mu_;
  std::map<std::string, std::function<void(Envelope)>> receivers_;
};

// Keeps everything in memory, which outlives its participant's crashes. Votes
// as the work says: "no: why", "read only", anything else yes.
class TestResource : public Resource {
 public:
  using Ids = std::vector<TxnId>;

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<Ids>) &&> done) override {
    ++lists;
    Ids ids;
    for (const auto& [id, work] : prepared) ids.push_back(id);
    Finish("list", [ids = std::move(ids), done = std::move(done)]() mutable {
      std::move(done)(std::move(ids));
    });
  }

  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    Vote vote(Vote::kYes);
    if (work.rfind("no: ", 0) == 0) {
      vote = Vote(Vote::kNo, work.substr(4));
    } else if (work == "read only") {
      vote = Vote(Vote::kReadOnly);
    } else {
      prepared[id] = work;
    }
    Finish("prepare",
           [vote = std::move(vote), done = std::move(done)]() mutable {
             std::move(done)(std::move(vote));
           });
  }

  void Apply(const TxnId& id, Decision decision, std::string work,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    absl::Status status = apply_status;
    if (status.ok()) {
      const auto it = prepared.find(id);
      if (it != prepared.end()) {
        EXPECT_TRUE(decision == Decision::kAbort || work == it->second);
        (decision == Decision::kCommit ? committed : aborted).push_back(id);
        prepared.erase(it);
      }
    }
    Finish("apply",
           [status = std::move(status), done = std::move(done)]() mutable {
             std::move(done)(std::move(status));
           });
  }

  // Answers what was held back.
  void Release() {
    hold = false;
    std::deque<absl::AnyInvocable<void() &&>> answers;
    answers.swap(held);
    for (auto& answer : answers) std::move(answer)();
  }

  std::map<TxnId, std::string> prepared;
  Ids committed;  // Once each, in order.
  Ids aborted;
  int lists = 0;
  absl::Status apply_status;
  bool hold = false;  // Answers wait for Release(), else come inside the call.
  std::deque<absl::AnyInvocable<void() &&>> held;
  std::function<void(const std::string& call)> on_call;

 private:
  void Finish(const std::string& call, absl::AnyInvocable<void() &&> answer) {
    if (on_call) on_call(call);
    if (hold) {
      held.push_back(std::move(answer));
    } else {
      std::move(answer)();
    }
  }
};

// What a CommitDone was called with.
class CommitReply {
 public:
  CommitDone Done() const {
    return [state = state_](CommitResult given) {
      EXPECT_FALSE(state->has_value()) << "called twice";
      *state = std::move(given);
    };
  }
  bool has_come() const { return state_->has_value(); }
  CommitResult result() const {
    return state_->value_or(absl::InternalError("no reply has come"));
  }
  absl::Status status() const { return result().status(); }

 private:
  using State = std::optional<CommitResult>;
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

// The outcome of one transaction, at its decision. Unlike a CommitReply, it
// shows the details of the protocol, such as the id of a commit.
class Answer {
 public:
  internal::RunDone Done() const {
    return [state = state_](absl::StatusOr<internal::Outcome> outcome) {
      EXPECT_FALSE(state->has_value()) << "called twice";
      *state = std::move(outcome);
    };
  }
  bool has_come() const { return state_->has_value(); }
  absl::Status status() const {
    return has_come() ? (*state_)->status()
                      : absl::UnknownError("no answer has come");
  }
  // nullopt: also if there is no outcome at all.
  std::optional<Decision> decision() const {
    return status().ok() ? (**state_)->decision : std::nullopt;
  }
  std::string reason() const {
    return status().ok() ? (**state_)->reason : status().ToString();
  }
  TxnId id() const { return status().ok() ? (**state_)->id : TxnId(); }

 private:
  using State = std::optional<absl::StatusOr<internal::Outcome>>;
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

// Returns options under which each try waits `timeout` for its votes.
inline CommitOptions WithPrepareTimeout(absl::Duration timeout) {
  CommitOptions options;
  options.prepare_timeout = timeout;
  return options;
}

struct DriverWorld {
  struct Shard {
    MemoryLogStore log;
    TestResource resource;
    std::unique_ptr<Participant> role;
  };

  explicit DriverWorld(const std::vector<std::string>& names,
                       TestNet::Delivery delivery = TestNet::Delivery::kPosted)
      : net(&executor, delivery) {
    for (const std::string& name : names) OpenShard(name);
    OpenBank();
    executor.RunUntilIdle();
  }

  void OpenBank(CoordinatorOptions options = {}) {
    untold.clear();
    options.on_untold = [this](const TxnId& id) { untold.push_back(id); };
    auto opened =
        Coordinator::Open(&executor, &net, &log, "bank", std::move(options));
    ASSERT_TRUE(opened.ok()) << opened.status();
    bank = *std::move(opened);
    net.Connect("bank", [this](Envelope e) { bank->Receive(std::move(e)); });
  }
  void OpenShard(const std::string& name, ParticipantOptions options = {}) {
    Shard& shard = shards[name];
    auto opened = Participant::Open(&executor, &net, &shard.log,
                                    &shard.resource, name, options);
    ASSERT_TRUE(opened.ok()) << opened.status();
    shard.role = *std::move(opened);
    net.Connect(name,
                [&shard](Envelope e) { shard.role->Receive(std::move(e)); });
  }

  // As if the process had died, and the machine with it.
  void CrashBank() {
    net.Disconnect("bank");
    bank.reset();
    log.Crash();
  }
  void CrashShard(const std::string& name) {
    net.Disconnect(name);
    shards[name].role.reset();
    shards[name].log.Crash();
  }

  // These two calls only begin the request. The executor must then run.
  CommitReply Commit(std::string key, std::vector<Branch> branches,
                     absl::Duration timeout = absl::Minutes(1),
                     CommitOptions options = {}) const {
    CommitReply reply;
    bank->CommitAsync(std::move(key), std::move(branches), timeout,
                      reply.Done(), std::move(options));
    return reply;
  }
  CommitReply TryCommit(std::vector<Branch> branches,
                        CommitOptions options = {}) const {
    CommitReply reply;
    bank->TryCommitAsync(std::move(branches), reply.Done(), std::move(options));
    return reply;
  }

  Answer Begin(std::vector<Branch> branches,
               internal::RunOptions options = {}) {
    Answer answer;
    // NOLINTNEXTLINE(clang-analyzer-cplusplus.Move): a failed Open is fatal.
    internal::RoleAccess::Try(*bank, std::move(branches), std::move(options),
                              answer.Done());
    return answer;
  }
  Answer Run(std::vector<Branch> branches) {
    Answer answer = Begin(std::move(branches));
    executor.RunUntilIdle();
    return answer;
  }

  // The declaration order is the order of life: roles end first.
  ManualExecutor executor;
  TestNet net;
  MemoryLogStore log;
  std::map<std::string, Shard> shards;
  std::vector<TxnId> untold;  // What the last OpenBank has passed to on_untold.
  std::unique_ptr<Coordinator> bank;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_TXN_DRIVER_FIXTURE_H_
