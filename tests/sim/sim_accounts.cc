// SPDX-License-Identifier: Apache-2.0

#include "tests/sim/sim_accounts.h"

#include <array>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "tests/mutants/mutant.h"
#include "tests/support/own_adapters.h"
#include "trivet/host/transport.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sim {

void SimAccounts::AddHosts(testing::Simulation* sim) {
  constexpr std::array kShares = {Refusals::kStored, Refusals::kStored,
                                  Refusals::kPlain, Refusals::kOnlyReported,
                                  Refusals::kOnlyReported};
  refusals_ = kShares[sim->Draw("refusals", 0) % kShares.size()];
  accounts_["east"].refusals = refusals_;
  for (const char* const name : {"east", "west"})
    sim->AddHost(name, [this](testing::SimHost& host) { return Start(&host); });
}

void SimAccounts::Set(bool is_empty, bool is_overloaded) {
  accounts_["east"].is_empty = is_empty;
  accounts_["west"].is_overloaded = is_overloaded;
}

void SimAccounts::DelayApplies(absl::Duration delay) {
  for (auto& [name, account] : accounts_) account.apply_delay = delay;
}

std::string SimAccounts::Describe() const {
  if (refusals_ == Refusals::kStored) return "stored refusals";
  return refusals_ == Refusals::kPlain ? "plain refusals"
                                       : "refusals that are only reported";
}

bool SimAccounts::Explains(const std::string& key, const absl::Status& error) {
  if (refusals_ != Refusals::kPlain) return false;
  if (absl::IsUnimplemented(error)) return true;
  // A refusal that is not stored lets a copy of the request commit. If "west"
  // votes after that, the caller must learn that the key has committed.
  return absl::IsAlreadyExists(error) &&
         absl::StrContains(error.message(), "must store a refusal") &&
         accounts_["west"].ResultOf(key).has_value();
}

bool SimAccounts::Told(const std::string& key, const absl::Status& result) {
  checker_.Told(key, result);
  if (!result.ok() && !absl::IsFailedPrecondition(result)) return false;
  told_[key] = result.ok();
  return true;
}

bool SimAccounts::HaveApplied(const std::string& key) {
  return accounts_["east"].ResultOf(key).has_value() &&
         accounts_["west"].ResultOf(key).has_value();
}

void SimAccounts::Audit(const std::set<std::string>& keys,
                        const std::set<std::string>& last) {
  for (const std::string& key : keys) {
    const bool is_paid = accounts_["east"].ResultOf(key).has_value();
    if (is_paid) checker_.Committed(key);
    if (is_paid != accounts_["west"].ResultOf(key).has_value())
      violations_.Add("Lost", key + " is split");
    const auto outcome = told_.find(key);
    if (outcome == told_.end()) {
      if (last.count(key) != 0) violations_.Add("Stuck", key);
    } else if (outcome->second && !is_paid) {
      violations_.Add("Lost", key);
    }
  }
}

void SimAccounts::Account::PrepareOnce(const TxnId& id, KeyedWork request,
                                       Done<Vote> done) {
  if (is_overloaded) return std::move(done)(Vote::Overload("overloaded"));
  if (refused.count(request.key) > 0 && !TRIVET_MUTANT(refusal_not_looked_up))
    return std::move(done)(Vote::RepeatedRefusal("no funds"));
  // OneRow refuses only by the work, so it must not store these refusals.
  KeyedWork unstored = {request.key, is_empty ? "no funds" : request.work,
                        /*stores_refusal=*/false};
  OneRow::PrepareOnce(
      id, std::move(unstored),
      [this, asked = std::move(request),
       reply = std::move(done)](Vote vote) mutable {
        if (!vote.is_refusal || !asked.stores_refusal ||
            refusals == Refusals::kPlain)
          return std::move(reply)(std::move(vote));
        if (refusals == Refusals::kStored) refused.insert(asked.key);
        std::move(reply)(Vote::StoredRefusal(std::move(vote.reason)));
      });
}

void SimAccounts::Account::Apply(const TxnId& id, Decision decision,
                                 std::string work, Done<absl::Status> done) {
  auto apply = [this, id, decision, payload = std::move(work),
                reply = std::move(done)]() mutable {
    OneRow::Apply(id, decision, std::move(payload), std::move(reply));
  };
  if (apply_delay == absl::ZeroDuration()) return apply();
  executor->PostAt(executor->Now() + apply_delay, std::move(apply));
}

std::shared_ptr<void> SimAccounts::Start(testing::SimHost* host) {
  const std::string name(host->name());
  Account& account = accounts_[name];
  account.executor = host->executor();
  if (TRIVET_MUTANT(refusal_lost_in_restart)) account.refused.clear();
  auto role = std::make_shared<std::unique_ptr<Participant>>();
  Participant::OpenAsync(
      host->executor(), host->transport(), host->log(name), &account, name, {},
      [this, host, name,
       slot = role.get()](absl::StatusOr<std::unique_ptr<Participant>> opened) {
        if (absl::IsDataLoss(opened.status()))
          violations_.Add("Lost", opened.status().ToString());
        if (!opened.ok()) return;
        *slot = *std::move(opened);
        host->OnReceive(name, [slot](Envelope envelope) {
          (*slot)->Receive(std::move(envelope));
        });
      });
  return role;
}

}  // namespace sim
}  // namespace trivet
