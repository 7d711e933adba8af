// SPDX-License-Identifier: Apache-2.0

#include "tests/overload/coordinator_service.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/overload/service.h"
#include "trivet/host/transport.h"
#include "trivet/parts/embed/storage.h"
#include "trivet/testing/sim_host.h"
#include "trivet/txn/coordinator.h"
#include "trivet/txn/coordinator_machine.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace overload {
namespace {

class CoordinatorService : public Service {
 public:
  CoordinatorService(const Environment& env, TxnCall method, Keys first,
                     Keys second)
      : method_(method), first_(first), second_(second) {
    OpenParticipant(env, 0);
    OpenParticipant(env, 1);
    testing::SimHost& host = env.AddHost("coordinator");
    CoordinatorOptions options;
    options.event_log = env.log;
    coordinator_ =
        Require(Coordinator::Open(host.executor(), host.transport(),
                                  host.log("log"), "coordinator", options));
    host.OnReceive("coordinator", [this](Envelope envelope) {
      coordinator_->Receive(std::move(envelope));
    });
    env.sim->RunFor(kSettleTime);
  }

  void Start(const Call& call) override {
    std::vector<Branch> branches = {
        {NodeName(0), "+" + NameFor(first_, call)},
        {NodeName(1), "+" + NameFor(second_, call)}};
    const auto done = [call](const CommitResult& result) {
      call.End(result.status());
    };
    CommitOptions options;
    options.await_apply = true;
    if (method_ == TxnCall::kTryCommit) {
      options.prepare_timeout = call.timeout;
      return coordinator_->TryCommitAsync(std::move(branches), done, options);
    }
    if (method_ == TxnCall::kCommitInLine && !call.is_bystander)
      options.line = "hot";
    coordinator_->CommitAsync(call.key, std::move(branches), call.timeout, done,
                              options);
  }

 private:
  struct Process {
    std::unique_ptr<Resource> resource;
    std::unique_ptr<Participant> participant;
  };

  void OpenParticipant(const Environment& env, int node) {
    Process& process = processes_[node];
    const std::string name = NodeName(node);
    testing::SimHost& host = env.AddHost(name);
    embed::StorageOptions storage;
    storage.event_log = env.log;
    process.resource =
        Require(embed::Storage::Open(host.key_value_store("rows"), storage))
            ->NewResource(name, env.HandlerOn(&host));
    ParticipantOptions options;
    options.event_log = env.log;
    Participant::OpenAsync(host.executor(), host.transport(), host.log("log"),
                           process.resource.get(), name, options,
                           [&process](auto opened) {
                             process.participant = Require(std::move(opened));
                           });
    Require(env.sim->RunUntil([&] { return process.participant != nullptr; },
                              absl::Minutes(1)));
    host.OnReceive(name, [&process](Envelope envelope) {
      process.participant->Receive(std::move(envelope));
    });
  }

  const TxnCall method_;
  const Keys first_;
  const Keys second_;
  Process processes_[2];
  std::unique_ptr<Coordinator> coordinator_;
};

}  // namespace

std::unique_ptr<Service> NewCoordinatorService(const Environment& env,
                                               TxnCall method, Keys first,
                                               Keys second) {
  return std::make_unique<CoordinatorService>(env, method, first, second);
}

}  // namespace overload
}  // namespace trivet
