// SPDX-License-Identifier: Apache-2.0
//
// SimAccounts: the participants "east" and "west", for histories of requests
// with a key. They open asynchronously, and have an identity. "east" refuses
// requests while it is empty, so a refused request could succeed later.
//
//   RF     A request commits, although a caller has heard a refusal.
//   Lost   A reported commit is missing, or a request is split.
//   Stuck  Once faults have stopped, a request has no outcome.
//
// The seed chooses how "east" keeps its refusals; see Refusals.

#ifndef TRIVET_TESTS_SIM_SIM_ACCOUNTS_H_
#define TRIVET_TESTS_SIM_SIM_ACCOUNTS_H_

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/support/own_adapters.h"
#include "tests/support/refusal_checker.h"
#include "trivet/host/executor.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sim {

class SimAccounts {
 public:
  explicit SimAccounts(testing::Violations* violations)
      : violations_(*violations), checker_(violations) {}

  void AddHosts(testing::Simulation* sim);
  void Set(bool is_empty, bool is_overloaded);
  void DelayApplies(absl::Duration delay);
  std::string Describe() const;

  // Whether a refusal must hold even against a concurrent call with its key.
  bool AllowsCopies() const { return refusals_ != Refusals::kOnlyReported; }

  // Whether `error` blames a mistake that the resource really makes.
  bool Explains(const std::string& key, const absl::Status& error);

  // Records the result of a call. Returns whether it is a commit or a refusal.
  bool Told(const std::string& key, const absl::Status& result);

  // Whether the data of both participants shows the request.
  bool HaveApplied(const std::string& key);

  // The keys in `last` were repeated after the faults had stopped.
  void Audit(const std::set<std::string>& keys,
             const std::set<std::string>& last);

  size_t answered() const { return told_.size(); }
  size_t refused() const { return checker_.refusals(); }

 private:
  enum class Refusals {
    // The resource keeps its contract.
    kStored,
    // The resource stores nothing, and votes Vote::Refusal. The participant
    // must not report that as a refusal.
    kPlain,
    // The coordinator gets a refusal that is not stored, as from a participant
    // that has not been upgraded. Only the front ends' stamps and the time-outs
    // of tries then keep a delayed copy from committing. Stored refusals would
    // hide a bug in those.
    kOnlyReported,
  };

  struct Account : OneRow {
    void PrepareOnce(const TxnId& id, KeyedWork request,
                     Done<Vote> done) override;
    void Apply(const TxnId& id, Decision decision, std::string work,
               Done<absl::Status> done) override;

    Refusals refusals = Refusals::kStored;
    bool is_empty = false;
    bool is_overloaded = false;
    absl::Duration apply_delay;
    Executor* executor = nullptr;  // That of the latest process.
    std::set<std::string> refused;
  };

  std::shared_ptr<void> Start(testing::SimHost* host);

  testing::Violations& violations_;
  RefusalChecker checker_;
  Refusals refusals_ = Refusals::kStored;
  std::map<std::string, Account> accounts_;
  std::map<std::string, bool> told_;  // Whether it was a commit.
};

}  // namespace sim
}  // namespace trivet

#endif  // TRIVET_TESTS_SIM_SIM_ACCOUNTS_H_
