// SPDX-License-Identifier: Apache-2.0
//
// Opens the logs and databases that `trivet txn` is given.

#ifndef TRIVET_SRC_CLI_TXN_TXN_SOURCE_H_
#define TRIVET_SRC_CLI_TXN_TXN_SOURCE_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/txn/repair/source.h"
#include "trivet/config.h"
#include "trivet/parts/databases/database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

using internal::repair::NameOf;
using internal::repair::TxnReport;
using internal::repair::TxnReports;
using internal::repair::TxnSource;
using internal::repair::TxnSources;

struct TxnInputs {
  TxnSources sources;
  // The logs and databases that lie next to the sources, but were not named.
  std::vector<std::string> unread;
};

// Each text is the directory of a file log, or a URL.
absl::StatusOr<TxnInputs> OpenTxnSources(const std::vector<std::string>& texts);

// If the user lacks the right to read the database's table, that is not an
// error. The source then reports the table as unread.
std::unique_ptr<TxnSource> NewDatabaseSource(
    std::unique_ptr<Database> database);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TXN_TXN_SOURCE_H_
