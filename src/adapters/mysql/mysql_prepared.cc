// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_prepared.h"

#include <mysqld_error.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/assumptions.h"
#include "src/adapters/mysql/mysql_own_connection.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/parts/databases/retry_cause.h"
#include "src/txn/outcome.h"
#include "trivet/parts/databases/database.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kWordSize = 32;

// Returns the key of a reminder, which is a row of trivet_branch that keeps a
// branch on recovery's list. MariaDB can answer OK to a connection that
// finishes a branch while the preparing connection disconnects. The branch then
// stays prepared, but XA RECOVER omits it until the server restarts.
std::string ReminderOf(const std::string& word) { return "!" + word; }

// Maps the random word of each xid to its branch. The value is empty for a
// branch that has no row in trivet_branch.
using Branches = std::map<std::string, std::optional<Database::PreparedBranch>>;

absl::Status ErrorOfList(const MysqlReply& reply) {
  if (reply.error != ER_LOCK_WAIT_TIMEOUT) return reply.status;
  return WithRetryCause(absl::UnavailableError(absl::StrCat(
                            reply.status.message(),
                            "; a statement such as OPTIMIZE or ALTER has "
                            "locked trivet_branch. If this lasts, it waits for "
                            "a prepared branch: KILL that statement")),
                        RetryCause::kLockTimeout);
}

// Lists this database's prepared branches. If a branch is prepared under an
// earlier id of this database, this sets `orphan` to the command that rolls it
// back.
absl::StatusOr<Branches> FindBranches(MysqlOwnConnection& own,
                                      std::string* orphan = nullptr) {
  Branches branches;
  // The columns of XA RECOVER are the format, the sizes of the xid's two parts,
  // and both parts joined.
  MysqlReply reply = own.Read("XA RECOVER");
  if (!reply.status.ok()) return ErrorOfList(reply);
  for (const std::vector<std::string>& xid : reply.rows) {
    const std::string word = xid.back().substr(0, kWordSize);
    const std::string id = xid.back().substr(word.size());
    if (id == own.identity().id) {
      branches[word];
    } else if (orphan != nullptr && absl::StartsWith(id, "mysql.") &&
               absl::EndsWith(id, own.identity().id.substr(
                                      own.identity().id.rfind('.')))) {
      *orphan = XaSql("XA ROLLBACK", word, {"", id});
    }
  }
  reply = own.Read("SELECT xid FROM trivet_branch WHERE xid LIKE '!%'");
  if (!reply.status.ok()) return ErrorOfList(reply);
  for (const auto& row : reply.rows) branches[row[0].substr(1)];
  if (branches.empty()) return branches;

  std::string sql =
      absl::StrCat(kMysqlReadUncommitted, "SELECT xid, txn, ", kMysqlNow,
                   " - prepared FROM trivet_branch WHERE xid IN (");
  for (const auto& [word, none] : branches)
    absl::StrAppend(&sql, MysqlBytes(word), ",");
  sql.back() = ')';
  reply = own.Read(sql);
  if (!reply.status.ok()) return ErrorOfList(reply);
  for (const std::vector<std::string>& row : reply.rows) {
    const auto txn = TxnId::Parse(row.size() == 3 ? row[1] : "");
    int64_t age = 0;
    if (!txn.ok() || !absl::SimpleAtoi(row[2], &age)) {
      return absl::DataLossError(own.target().name +
                                 ": trivet_branch has an invalid row");
    }
    branches[row[0]] = {*txn, absl::Microseconds(age)};
  }
  return branches;
}

// Neither OK, "unknown XID" nor "rolled back" proves what became of a branch.
// Only the branch's row in trivet_branch shows that.
bool IsInconclusive(const MysqlReply& reply) {
  return reply.status.ok() || reply.error == ER_XAER_NOTA ||
         reply.error == ER_XA_RBROLLBACK;
}

// Rolls back the branches that have no row in trivet_branch. That is safe
// because such a branch never returned a receipt, so no commit decision can
// include it. A client leaves such a branch if it crashes after a failed
// INSERT. MariaDB also leaves one if it crashes during a commit point's XA
// COMMIT ONE PHASE.
absl::Status RollBackRowless(MysqlOwnConnection& own, const Branches& found) {
  for (const auto& [word, branch] : found) {
    if (branch.has_value()) continue;
    const MysqlReply undone =
        own.Run(XaSql(XaFinish(Decision::kAbort), word, own.identity()));
    absl::Status status = IsInconclusive(undone)
                              ? own.Delete(kBranchTable, {ReminderOf(word)})
                              : undone.status;
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status StillPrepared(MysqlOwnConnection& own, const std::string& word,
                           bool was_reported_done) {
  if (was_reported_done) {
    const std::string key = MysqlBytes(ReminderOf(word));
    const MysqlReply noted =
        own.Run(absl::StrCat("INSERT IGNORE INTO trivet_branch VALUES (", key,
                             ", ", key, ", ", INT64_MAX, ")"));
    if (!noted.status.ok()) return noted.status;
  }
  return absl::UnavailableError(absl::StrCat(
      own.target().name, ": the branch ", word,
      " is still prepared. If XA RECOVER lists it, its client's connection "
      "still holds it: resume that client, or KILL the connection, which "
      "information_schema.innodb_trx lists by age. If not, the server has lost "
      "track of it: restart the server"));
}

std::string WordOf(const std::string& receipt) {
  return receipt.substr(0, receipt.find('.'));
}

struct BranchRows {
  // Returns whether the receipt's row is absent and cannot have expired. The
  // row cannot have expired if the receipt is younger than `age_max`.
  bool Lacks(const std::string& receipt, uint64_t age_max) const {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(receipt, '.');
    uint64_t prepared = 0;
    return words.count(parts.first) == 0 &&
           absl::SimpleAtoi(parts.second, &prepared) &&
           prepared + age_max > now;
  }

  std::set<std::string> words;
  uint64_t now = 0;
};

// Reads the rows of `words` without waiting for row locks. The query forces the
// primary key, because in another index, an uncommitted read could miss a row
// that is being updated.
absl::StatusOr<BranchRows> ReadBranchRows(MysqlOwnConnection& own,
                                          const std::vector<std::string>& words,
                                          bool with_prepared) {
  const MysqlReply reply = own.Read(absl::StrCat(
      with_prepared ? kMysqlReadUncommitted : "",
      "SELECT xid, 0 FROM trivet_branch FORCE INDEX (PRIMARY) WHERE xid IN ",
      MysqlList(words), " UNION ALL SELECT NULL, GREATEST(", kMysqlNow, ", ",
      kMysqlNewestBranch, ")"));
  if (!reply.status.ok()) return ErrorOfList(reply);
  BranchRows rows;
  for (const std::vector<std::string>& row : reply.rows) {
    if (!row.front().empty()) {
      rows.words.insert(row.front());
    } else if (row.size() != 2 || !absl::SimpleAtoi(row[1], &rows.now)) {
      return absl::UnavailableError(own.target().name +
                                    ": the server's time is invalid");
    }
  }
  return rows;
}

absl::Status BranchWasLost(const MysqlOwnConnection& own) {
  return absl::DataLossError(
      own.target().name +
      ": the branch should commit, but was rolled back by hand, or lost in a "
      "failover or a restore");
}

struct Finishing {
  const Database::BranchToFinish* branch;
  absl::Status* result;
  std::string word;
  bool was_reported_done = false;
};

// Finds the word of each branch's xid, in its receipt or else in its row. A
// branch that has neither has already ended, and is left out.
std::vector<Finishing> FindWords(
    MysqlOwnConnection& own,
    const std::vector<Database::BranchToFinish>& branches,
    std::vector<absl::Status>& results) {
  std::vector<std::string> txns;
  for (const Database::BranchToFinish& branch : branches) {
    if (branch.receipt.empty()) txns.push_back(branch.id.ToString());
  }
  const MysqlReply reply =
      txns.empty() ? MysqlReply()
                   : own.Run(absl::StrCat(
                         kMysqlReadUncommitted,
                         "SELECT txn, xid FROM trivet_branch WHERE txn IN ",
                         MysqlList(txns)));
  std::map<std::string, std::string> words;
  for (const auto& row : reply.rows) words[row.front()] = row.back();
  std::vector<Finishing> found;
  for (size_t i = 0; i < branches.size(); ++i) {
    const Database::BranchToFinish& branch = branches[i];
    const std::string word = branch.receipt.empty()
                                 ? words[branch.id.ToString()]
                                 : WordOf(branch.receipt);
    if (word.empty()) {
      results[i] = ErrorOfList(reply);
    } else {
      found.push_back({&branch, &results[i], word});
    }
  }
  return found;
}

// Checks the rows of branches that should have ended. Sets the result of each
// branch that is still prepared or is lost. A returned error applies to all the
// other branches.
absl::Status ConfirmEnded(MysqlOwnConnection& own,
                          const std::vector<Finishing>& all) {
  if (all.empty()) return absl::OkStatus();
  std::vector<std::string> words;
  words.reserve(all.size());
  for (const Finishing& one : all) words.push_back(one.word);
  const auto written = ReadBranchRows(own, words, /*with_prepared=*/true);
  if (!written.ok()) return written.status();
  const auto committed = ReadBranchRows(own, words, /*with_prepared=*/false);
  if (!committed.ok()) return committed.status();
  std::vector<std::string> reminders;
  for (const Finishing& one : all) {
    if (written->words.count(one.word) > committed->words.count(one.word)) {
      *one.result = StillPrepared(own, one.word, one.was_reported_done);
    } else if (one.branch->decision == Decision::kCommit &&
               committed->Lacks(one.branch->receipt, kMysqlRetention)) {
      *one.result = BranchWasLost(own);
    } else {
      reminders.push_back(ReminderOf(one.word));
    }
  }
  if (reminders.empty()) return absl::OkStatus();
  // Another connection may have committed the branch. That commit must be on
  // disk before this returns, because the decision may be deleted next.
  const absl::Status synced = own.Run(kMysqlSync).status;
  return synced.ok() ? own.Delete(kBranchTable, reminders) : synced;
}

}  // namespace

std::string XaSql(const char* command, const std::string& word,
                  const MysqlIdentity& database) {
  return absl::StrCat(command, " ", MysqlBytes(word), ", ",
                      MysqlBytes(database.id));
}

absl::StatusOr<std::vector<Database::PreparedBranch>> ListMysqlBranches(
    MysqlOwnConnection& own) {
  const absl::StatusOr<Branches> found = FindBranches(own);
  if (!found.ok()) return found.status();
  // ExpireMysqlBranches does this too, but it does not run while any other
  // database is down. An error is ignored here, because that function reports
  // it.
  if (own.target().use == MysqlTarget::Use::kStore)
    RollBackRowless(own, *found).IgnoreError();
  std::vector<Database::PreparedBranch> branches;
  for (const auto& [word, branch] : *found) {
    if (branch.has_value()) branches.push_back(*branch);
  }
  return branches;
}

absl::StatusOr<std::vector<std::string>> ListMysqlNeighbors(
    MysqlOwnConnection& own) {
  const MysqlReply xids = own.Read("XA RECOVER");
  if (!xids.status.ok()) return xids.status;
  const MysqlReply databases = own.Read("SHOW DATABASES");
  if (!databases.status.ok()) return databases.status;
  std::vector<std::string> neighbors;
  for (const std::vector<std::string>& xid : xids.rows) {
    std::string id = xid.back().substr(std::min(kWordSize, xid.back().size()));
    if (!absl::StartsWith(id, "mysql.") || id == own.identity().id) continue;
    const auto named = std::find_if(
        databases.rows.begin(), databases.rows.end(),
        [&](const auto& row) { return absl::EndsWith(id, IdSuffix(row[0])); });
    neighbors.push_back(named == databases.rows.end() ? id : named->front());
  }
  return neighbors;
}

std::vector<absl::Status> FinishMysqlBranches(
    MysqlOwnConnection& own,
    const std::vector<Database::BranchToFinish>& branches) {
  std::vector<absl::Status> results(branches.size());
  const std::vector<Finishing> found = FindWords(own, branches, results);
  if (found.empty()) return results;
  std::vector<std::string> commands;
  commands.reserve(found.size());
  for (const Finishing& one : found)
    commands.push_back(
        XaSql(XaFinish(one.branch->decision), one.word, own.identity()));
  const std::vector<MysqlReply> replies = own.RunEach(commands);
  std::vector<Finishing> unsure;
  for (size_t i = 0; i < found.size(); ++i) {
    if (IsInconclusive(replies[i])) {
      unsure.emplace_back(found[i]).was_reported_done = replies[i].status.ok();
    } else {
      *found[i].result = replies[i].status;
    }
  }
  const absl::Status confirmed = ConfirmEnded(own, unsure);
  for (const Finishing& one : unsure) one.result->Update(confirmed);
  return results;
}

absl::StatusOr<std::map<std::string, absl::Status>> FindLostMysqlReceipts(
    MysqlOwnConnection& own, const std::vector<std::string>& receipts) {
  std::map<std::string, absl::Status> lost;
  if (receipts.empty()) return lost;
  std::vector<std::string> words(receipts.size());
  std::transform(receipts.begin(), receipts.end(), words.begin(), WordOf);
  const auto rows = ReadBranchRows(own, words, /*with_prepared=*/true);
  if (!rows.ok()) return rows.status();
  for (const std::string& receipt : receipts) {
    if (rows->Lacks(receipt, kMysqlAuditedAgeMax))
      lost[receipt] = BranchWasLost(own);
  }
  return lost;
}

bool RollBackRowlessMysqlBranches(MysqlOwnConnection& own) {
  const absl::StatusOr<Branches> found = FindBranches(own);
  return found.ok() &&
         std::any_of(found->begin(), found->end(),
                     [](const auto& one) { return !one.second.has_value(); }) &&
         RollBackRowless(own, *found).ok();
}

absl::Status ExpireMysqlBranches(MysqlOwnConnection& own) {
  std::string orphan;
  const absl::StatusOr<Branches> found = FindBranches(own, &orphan);
  if (!found.ok()) return found.status();
  absl::Status status = RollBackRowless(own, *found);
  if (status.ok()) status = own.DeleteOld(kBranchTable, "prepared");
  if (!status.ok() || orphan.empty()) return status;
  return absl::FailedPreconditionError(
      absl::StrCat(own.target().name,
                   ": a branch from before this database got a new id keeps "
                   "its rows locked. "
                   "Run XA COMMIT for it if its transaction has committed in "
                   "the other databases, and otherwise: ",
                   orphan));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
