// SPDX-License-Identifier: Apache-2.0
//
// Formats messages and records as one line of text:
//
//   PrepareRequest id=bank-1#9f3c/1.7 horizon=1.5 work="credit 40"
//   VoteReply id=bank-1#9f3c/1.7 no reason="account closed"
//   CommitDecided id=bank-1#9f3c/1.7 yes-voters=shard-a,shard-b
//
// The scripts in tests/txn/scripts and the simulator's traces use this format.
//
// Thread safety: the functions have no shared state.

#ifndef TRIVET_SRC_TXN_DESCRIBE_H_
#define TRIVET_SRC_TXN_DESCRIBE_H_

#include <string>
#include <vector>

#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

TRIVET_EXPORT std::string Describe(Decision decision);
TRIVET_EXPORT std::string Describe(TxnNumber number);
TRIVET_EXPORT std::string Describe(const Vote& vote);
TRIVET_EXPORT std::string Describe(const std::vector<TxnNumber>& numbers);
TRIVET_EXPORT std::string Describe(const CommitStatement& statement);
TRIVET_EXPORT std::string Describe(const TxnKey& txn, const PeerTable& peers);
TRIVET_EXPORT std::string Describe(const TxnMessage& message,
                                   const PeerTable& peers);
TRIVET_EXPORT std::string Describe(const TxnRecord& record,
                                   const PeerTable& peers);

// Returns `text` in double quotes, with C escapes.
TRIVET_EXPORT std::string Literal(const std::string& text);

// Returns ` field="text"`, or nothing if `text` is empty.
TRIVET_EXPORT std::string Optional(const char* field, const std::string& text);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_DESCRIBE_H_
