// SPDX-License-Identifier: Apache-2.0
//
// SimAccounts: the participants "east" and "west", for histories of requests
// with a key. They open asynchronously, and have an identity.

#ifndef TRIVET_TESTS_SIM_SIM_ACCOUNTS_H_
#define TRIVET_TESTS_SIM_SIM_ACCOUNTS_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tests/support/own_adapters.h"
#include "trivet/host/transport.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sim {

class SimAccounts {
 public:
  explicit SimAccounts(testing::Violations* violations)
      : violations_(*violations) {}

  void AddHosts(testing::Simulation* sim) {
    for (const char* const name : {"east", "west"})
      sim->AddHost(name,
                   [this](testing::SimHost& host) { return Start(&host); });
  }

  void Set(bool is_empty, bool is_overloaded) {
    accounts_["east"].is_empty = is_empty;
    accounts_["west"].is_overloaded = is_overloaded;
  }

  // `told` has whether each outcome was a commit. The keys in `last` were
  // repeated after the faults had stopped.
  void Audit(const std::set<std::string>& keys,
             const std::map<std::string, bool>& told,
             const std::set<std::string>& last) {
    for (const std::string& key : keys) {
      const bool is_paid = accounts_["east"].ResultOf(key).has_value();
      if (is_paid != accounts_["west"].ResultOf(key).has_value())
        violations_.Add("Lost", key + " is split");
      const auto outcome = told.find(key);
      if (outcome == told.end()) {
        if (last.count(key) != 0) violations_.Add("Stuck", key);
      } else if (outcome->second != is_paid) {
        violations_.Add(is_paid ? "Charged" : "Lost", key);
      }
    }
  }

 private:
  struct Account : OneRow {
    void PrepareOnce(const TxnId& id, std::string key, std::string work,
                     Done<Vote> done) override {
      if (!is_overloaded)
        return OneRow::PrepareOnce(
            id, std::move(key), is_empty ? "no funds" : work, std::move(done));
      Vote no(Vote::kNo, "overloaded");
      no.obstacle = Vote::kOverload;
      std::move(done)(std::move(no));
    }

    bool is_empty = false;
    bool is_overloaded = false;
  };

  std::shared_ptr<void> Start(testing::SimHost* host) {
    const std::string name(host->name());
    auto role = std::make_shared<std::unique_ptr<Participant>>();
    Participant::OpenAsync(
        host->executor(), host->transport(), host->log(name), &accounts_[name],
        name, {},
        [this, host, name, slot = role.get()](
            absl::StatusOr<std::unique_ptr<Participant>> opened) {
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

  testing::Violations& violations_;
  std::map<std::string, Account> accounts_;
};

}  // namespace sim
}  // namespace trivet

#endif  // TRIVET_TESTS_SIM_SIM_ACCOUNTS_H_
