// SPDX-License-Identifier: Apache-2.0

#include "trivet/txn/coordinator_client.h"

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/txn/calls/call_format.h"
#include "src/txn/calls/call_machine.h"
#include "src/txn/outcome.h"
#include "src/txn/request_checks.h"
#include "src/txn/requests/results.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class CoordinatorClient::Impl : public internal::ForkGuard {
 public:
  Impl(std::string coordinator, std::vector<std::string> addresses,
       Carrier carry)
      : coordinator_(std::move(coordinator)),
        addresses_(std::move(addresses)),
        carry_(std::move(carry)) {
    for (const std::string& address : addresses_)
      known_.all.push_back({address});
  }

  absl::StatusOr<internal::Outcome> Run(const internal::RunOptions& options,
                                        const std::vector<Branch>& branches,
                                        absl::Duration timeout) {
    absl::Status valid = CheckNotForked();
    valid.Update(internal::CheckRequest(coordinator_, options, branches,
                                        /*limits=*/{}));  // RQ-9
    if (!valid.ok()) return valid;
    const auto inbox = std::make_shared<Inbox>();
    std::optional<internal::CallMachine> call;
    Replies replies;
    while (true) {
      std::optional<internal::CallMachine::Copy> copy;
      {
        const internal::MutexLock lock(&mu_);
        if (!call.has_value())
          call.emplace(
              internal::RemoteCall{coordinator_, options, branches, timeout},
              &known_, Now(), internal::RandomSeed());
        for (const auto& [from, reply] : replies) call->OnReply(from, reply);
        copy = call->Advance(Now());
      }
      if (auto& result = call->result()) return *std::move(result);
      if (copy.has_value()) Send(*std::move(copy), inbox);
      replies = inbox->Await(call->NextWakeup() - Now());
    }
  }

 private:
  using Replies = std::vector<std::pair<size_t, absl::StatusOr<std::string>>>;

  // Collects the replies to one call. It is shared with the carrier's
  // callbacks, because a reply may arrive after the call has ended.
  class Inbox {
   public:
    void Add(size_t candidate, absl::StatusOr<std::string> reply) {
      const internal::MutexLock lock(&mu_);
      replies_.emplace_back(candidate, std::move(reply));
    }
    Replies Await(absl::Duration timeout) {
      const internal::MutexLock lock(&mu_);
      mu_.AwaitWithTimeout([this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(
                               mu_) { return !replies_.empty(); },
                           timeout);
      return std::exchange(replies_, {});
    }

   private:
    internal::Mutex mu_;
    Replies replies_ ABSL_GUARDED_BY(mu_);
  };

  static MonotonicTime Now() {
    return MonotonicTime() +
           absl::FromChrono(
               std::chrono::duration_cast<std::chrono::nanoseconds>(
                   std::chrono::steady_clock::now().time_since_epoch()));
  }

  void Send(internal::CallMachine::Copy copy,
            const std::shared_ptr<Inbox>& inbox) const {
    carry_(addresses_[copy.candidate], std::move(copy.bytes), copy.timeout,
           [inbox, from = copy.candidate](absl::StatusOr<std::string> reply) {
             inbox->Add(from, std::move(reply));
           });
  }

  const std::string coordinator_;
  const std::vector<std::string> addresses_;
  const Carrier carry_;
  internal::Mutex mu_;
  // All calls share `known_`, and their machines use it only under `mu_`.
  internal::KnownCandidates known_;
};

absl::StatusOr<std::unique_ptr<CoordinatorClient>> CoordinatorClient::Create(
    std::string coordinator, const std::vector<std::string>& addresses,
    Carrier carry) {
  absl::Status valid = internal::CheckSize("coordinator", coordinator, 1, 200);
  if (addresses.empty()) {
    valid.Update(absl::InvalidArgumentError(
        "addresses is empty; list each candidate of the coordinator"));
  }
  if (carry == nullptr)
    valid.Update(absl::InvalidArgumentError("carry is empty; pass a function"));
  if (!valid.ok()) return valid;
  return std::unique_ptr<CoordinatorClient>(
      new CoordinatorClient(internal::MakeForkSafe<Impl>(
          std::move(coordinator), addresses, std::move(carry))));
}

CoordinatorClient::CoordinatorClient(std::shared_ptr<Impl> impl)
    : impl_(std::move(impl)) {}
CoordinatorClient::~CoordinatorClient() = default;

CommitResult CoordinatorClient::Commit(std::string key,
                                       const std::vector<Branch>& branches,
                                       absl::Duration timeout,
                                       CommitOptions options) {
  return internal::ResultsOf(impl_->Run(
      internal::RunOptions::ForCommit(std::move(key), std::move(options)),
      branches, timeout));
}

absl::StatusOr<std::optional<std::string>> CoordinatorClient::LookUp(
    const std::string& key, const std::string& participant,
    absl::Duration timeout) {
  return internal::LookUpResultOf(impl_->Run(
      internal::RunOptions::ForLookUp(key), {{participant, ""}}, timeout));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
