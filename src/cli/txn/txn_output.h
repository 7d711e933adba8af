// SPDX-License-Identifier: Apache-2.0
//
// Formats transactions for people and as JSON.

#ifndef TRIVET_SRC_CLI_TXN_TXN_OUTPUT_H_
#define TRIVET_SRC_CLI_TXN_TXN_OUTPUT_H_

#include <string>

#include "src/cli/txn/txn_source.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

std::string TxnText(const TxnId& id, const TxnReport& report, bool with_work);

// The first overload, for `show`, returns an object that includes the payloads.
// The second, for `list`, returns an array without payloads.
std::string TxnJson(const TxnId& id, const TxnReport& report);
std::string TxnJson(const TxnReports& reports);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_TXN_TXN_OUTPUT_H_
