// SPDX-License-Identifier: Apache-2.0
//
// A SQL server in memory, and a process's Database and DatabaseBranch on it.
// Rollbacks and changes of retention are not durable until the next sync.

#ifndef TRIVET_TESTS_SIM_SQL_SERVER_H_
#define TRIVET_TESTS_SIM_SQL_SERVER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "src/parts/databases/assumptions.h"
#include "src/parts/databases/retry_cause.h"
#include "src/parts/databases/row_retention.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace sim {

struct SqlServer {
  struct Row {
    std::optional<std::string> parts;
    absl::Duration finished = absl::InfiniteDuration();
  };

  void Sync() { undo.clear(); }
  void Restart() {
    for (; !undo.empty(); undo.pop_back()) undo.back()();
    ++run;
  }
  void ChangeLazily(const TxnId& id) {
    undo.emplace_back([this, id, row = rows.at(id)] { rows[id] = row; });
  }

  std::string name;
  bool is_up = true;
  uint64_t run = 1;
  uint64_t generation = 1;
  absl::Duration clock;  // Its time of day.
  std::map<TxnId, absl::Duration> prepared;
  std::set<TxnId> committed;
  std::map<TxnId, Row> rows;
  std::vector<std::function<void()>> undo;
};

// Carries one request. After an error, its effect may have run. If it
// `may_be_late`, the effect may also run afterwards.
using SqlLink = std::function<absl::Status(
    SqlServer*, const std::function<void()>& effect, bool may_be_late)>;

class SqlDatabase final : public Database {
 public:
  SqlDatabase(SqlServer* server, SqlLink link)
      : server_(*server), link_(std::move(link)) {}

  // A branch that `refuses` fails a deferred constraint.
  std::unique_ptr<DatabaseBranch> Begin(bool refuses) {
    return std::make_unique<Part>(this, refuses);
  }

  const std::string& id() const override { return server_.name; }
  bool can_prepare() const override { return true; }
  bool can_decide() const override { return true; }
  uint64_t generation() override { return server_.generation; }

  absl::StatusOr<std::vector<PreparedBranch>> ListPrepared() override {
    return Ask<std::vector<PreparedBranch>>([&](auto& list) {
      for (const auto& [txn, time] : server_.prepared)
        list.push_back({txn, server_.clock - time});
    });
  }

  absl::Status Finish(const TxnId& txn, Decision decision,
                      const std::string& /*receipt*/) override {
    const absl::StatusOr<bool> is_lost = Ask<bool>([&](bool& lost) {
      const auto branch = server_.prepared.extract(txn);
      if (decision == Decision::kCommit) {
        if (!branch.empty()) server_.committed.insert(txn);
        server_.Sync();
        lost = server_.committed.count(txn) == 0;
      } else if (!branch.empty()) {
        server_.undo.emplace_back(
            [&all = server_.prepared, txn, time = branch.mapped()] {
              all[txn] = time;
            });
      }
    });
    return is_lost.value_or(false) ? absl::DataLossError("it is gone")
                                   : is_lost.status();
  }

  absl::StatusOr<DecisionRow> Settle(const TxnId& txn) override {
    return Ask<DecisionRow>([&](DecisionRow& row) {
      server_.rows.insert({txn, {std::nullopt, TimeFor(RowRetention::kLong)}});
      server_.Sync();
      row = {txn, server_.rows[txn].parts};
    });
  }

  absl::StatusOr<std::vector<DecisionRow>> ReadDecisions(
      const TxnId* only) override {
    if (only != nullptr) return ReadDecisionBatch({*only});
    return Select([](const TxnId&, const SqlServer::Row& row) {
      return row.finished == absl::InfiniteDuration();
    });
  }
  absl::StatusOr<std::vector<DecisionRow>> ReadDecisionBatch(
      const std::vector<TxnId>& txns) override {
    return Select([wanted = std::set<TxnId>(txns.begin(), txns.end())](
                      const TxnId& txn, const SqlServer::Row&) {
      return wanted.count(txn) > 0;
    });
  }
  absl::StatusOr<std::vector<DecisionRow>> ReadCommitsAfter(
      const TxnId* after) override {
    return Select([after](const TxnId& txn, const SqlServer::Row& row) {
      return row.parts && (after == nullptr || *after < txn);
    });
  }

  absl::Status SetRowRetention(const std::vector<TxnId>& txns,
                               RowRetention retention) override {
    return Retain(txns, retention, retention == RowRetention::kLong);
  }
  absl::Status Forget(const std::vector<TxnId>& txns) override {
    return Retain(txns, RowRetention::kMinute, /*of_unfinished=*/true);
  }

  absl::Status Expire() override {
    return Tell([&] {
      const absl::Duration cutoff =
          server_.clock - absl::FromChrono(internal::kDecisionRetention);
      for (auto next = server_.rows.begin(); next != server_.rows.end();) {
        const auto at = next++;
        if (at->second.finished >= cutoff) continue;
        server_.ChangeLazily(at->first);
        server_.rows.erase(at);
      }
    });
  }

  absl::StatusOr<std::string> ReadServerRun() override {
    return Ask<std::string>(
        [&](std::string& run) { run = std::to_string(server_.run); });
  }
  absl::StatusOr<std::map<std::string, absl::Status>> FindLostReceipts(
      const std::vector<std::string>& receipts) override {
    return Ask<std::map<std::string, absl::Status>>([&](auto& lost) {
      for (const std::string& receipt : receipts) {
        const TxnId txn =
            TxnId::Parse(absl::StrReplaceAll(receipt, {{"H", "#"}, {"S", "/"}}))
                .value();
        if (server_.committed.count(txn) + server_.prepared.count(txn) == 0)
          lost[receipt] = absl::DataLossError("it is gone");
      }
    });
  }

 private:
  class Part final : public DatabaseBranch {
   public:
    Part(SqlDatabase* database, bool refuses)
        : database_(*database), run_(refuses ? 0 : database->server_.run) {}

    void StartPrepare(const TxnId& id) override { id_ = id; }
    absl::StatusOr<std::string> AwaitPrepare() override {
      absl::Status status = Write([id = id_](SqlServer& server) {
        return server.prepared.emplace(id, server.clock).second;
      });
      if (!status.ok()) return status;
      return absl::StrReplaceAll(id_.ToString(), {{"#", "H"}, {"/", "S"}});
    }
    void StartFinish(Decision decision) override { decision_ = decision; }
    absl::Status AwaitFinish() override {
      return database_.Finish(id_, decision_, "");
    }
    absl::Status CommitWithDecision(const TxnId& id,
                                    const std::string& parts) override {
      return Write([id, parts](SqlServer& server) {
        return server.rows.insert({id, {parts}}).second &&
               server.committed.insert(id).second;
      });
    }

   private:
    // An open transaction does not survive a restart.
    absl::Status Write(const std::function<bool(SqlServer&)>& write) {
      const auto has_written = std::make_shared<bool>(false);
      SqlServer* const server = &database_.server_;
      absl::Status status = database_.link_(
          server,
          [server, run = run_, write, has_written] {
            *has_written = server->run == run && write(*server);
            if (*has_written) server->Sync();
          },
          /*may_be_late=*/true);
      if (!*has_written)
        status.Update(internal::NeverPrepared(absl::AbortedError("refused")));
      return status;
    }

    SqlDatabase& database_;
    const uint64_t run_;
    TxnId id_;
    Decision decision_ = Decision::kAbort;
  };

  absl::Status Tell(const std::function<void()>& effect) {
    return link_(&server_, effect, /*may_be_late=*/false);
  }

  template <typename T, typename Read>
  absl::StatusOr<T> Ask(Read read) {
    T result{};
    absl::Status status = Tell([&] { read(result); });
    if (!status.ok()) return status;
    return result;
  }

  template <typename Wanted>
  absl::StatusOr<std::vector<DecisionRow>> Select(Wanted is_wanted) {
    return Ask<std::vector<DecisionRow>>([&](auto& found) {
      for (const auto& [txn, row] : server_.rows) {
        if (is_wanted(txn, row)) found.push_back({txn, row.parts});
      }
    });
  }

  absl::Status Retain(const std::vector<TxnId>& txns, RowRetention retention,
                      bool of_unfinished) {
    return Tell([&] {
      for (const TxnId& txn : txns) {
        const auto row = server_.rows.find(txn);
        if (row == server_.rows.end() ||
            (row->second.finished == absl::InfiniteDuration()) != of_unfinished)
          continue;
        server_.ChangeLazily(txn);
        row->second.finished = TimeFor(retention);
      }
    });
  }

  absl::Duration TimeFor(RowRetention retention) const {
    if (retention == RowRetention::kUnfinished) return absl::InfiniteDuration();
    return server_.clock + absl::Seconds(internal::FinishedOffset(retention));
  }

  SqlServer& server_;
  const SqlLink link_;
};

}  // namespace sim
}  // namespace trivet

#endif  // TRIVET_TESTS_SIM_SQL_SERVER_H_
