// SPDX-License-Identifier: Apache-2.0
//
// TxnSource: a log or a database that `trivet txn` reads.

#ifndef TRIVET_SRC_CLI_TXN_TXN_SOURCE_H_
#define TRIVET_SRC_CLI_TXN_TXN_SOURCE_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/transaction.h"

namespace trivet {
inline namespace v0_1 {
namespace cli {

struct BranchReport {
  std::string state = "not read";
  bool is_prepared = false;  // It awaits the decision.
  std::optional<Decision> decision;
  std::optional<absl::Duration> age;
  std::optional<std::string> work;
};

// What the sources together record about one transaction.
struct TxnReport {
  std::optional<Decision> decision;  // The coordinator's or the commit point's.
  bool is_unfinished = false;
  std::map<std::string, BranchReport> branches;  // By participant or database.
};

using TxnReports = std::map<TxnId, TxnReport>;

class TxnSource {
 public:
  virtual ~TxnSource() = default;

  // Adds its transactions. Writes nothing.
  virtual absl::Status Read(TxnReports* reports) = 0;

  // The remaining methods need Read first.

  // Adds a decision that Read leaves out because it is marked as finished.
  virtual absl::Status ReadDecision(const TxnId&, TxnReport*) {
    return absl::OkStatus();
  }

  // Its key in TxnReport::branches.
  virtual std::string name() const = 0;

  // Whether a commit of `id` would be recorded here.
  virtual bool Decides(const TxnId& id) const = 0;

  // Fails unless Resolve is possible, and keeps a participant from starting.
  virtual absl::Status Lock() { return absl::OkStatus(); }

  // Keeps `id` from committing later, where the source can. REQUIRES: Decides.
  virtual absl::Status ForbidCommit(const TxnId&) { return absl::OkStatus(); }

  // Ends the prepared branch. REQUIRES: Lock succeeded.
  virtual absl::Status Resolve(const TxnId& id, Decision decision) = 0;
};

using TxnSources = std::vector<std::unique_ptr<TxnSource>>;
using LogReader = std::function<absl::Status(LogStore::Visitor)>;

// `text` is the directory of a file log, or a URL.
absl::StatusOr<std::unique_ptr<TxnSource>> OpenTxnSource(
    const std::string& text);

std::unique_ptr<TxnSource> NewFileLogSource(const std::string& directory);
std::unique_ptr<TxnSource> NewLogSource(LogReader reader);
std::unique_ptr<TxnSource> NewDatabaseSource(
    std::unique_ptr<Database> database);

inline const char* NameOf(std::optional<Decision> decision) {
  if (!decision.has_value()) return "unknown";
  return decision == Decision::kCommit ? "commit" : "abort";
}

}  // namespace cli
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TXN_TXN_SOURCE_H_
