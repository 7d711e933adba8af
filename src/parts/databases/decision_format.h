// SPDX-License-Identifier: Apache-2.0
//
// The formats of the two strings that a DatabaseTransaction stores: its id and
// its *parts*. Both are stored in a row of the commit point's decision table. A
// row without parts is an abort row.
//
// The parts list the transaction's prepared branches, with their receipts.
//
//   id     TABLE#PROCESS/0.SEQUENCE
//   parts  1 DATABASE=RECEIPT DATABASE=RECEIPT ...
//
// The id's format has had four versions, and recovery handles all of them. The
// 1 that starts the parts is the version of the parts' own format.
//
// TABLE is the commit point's Database::decision_table_id. In an id of version
// 1, TABLE is the commit point's Database::id instead. An old program that
// knows only version 1 sees the TABLE of a newer id as an unknown database, and
// does not touch the transaction.
//
// In versions 1 and 2, PROCESS is a random id of 32 hexadecimal digits. In
// version 3, PROCESS consists of the commit point's generation in hexadecimal,
// a dot, and the last 18 digits of the random id.
//
// In version 4, either form of PROCESS is followed by a hyphen and the number
// of the transaction's span; see commit_spans.h. The start and the end of a
// span are recorded as abort rows, with the ids TABLE#PROCESS-begin/0.1 and
// TABLE#PROCESS-end/0.1.
//
// If recovery finds that DATABASE has lost its branch of a commit, it records
// the loss as an abort row with the id TABLE#PROCESS-lost.DATABASE/0.SEQUENCE.
//
// The number after the slash is the field TxnId::number.epoch. It is always 0
// here, which distinguishes these ids from the transaction ids that the class
// Coordinator issues.

#ifndef TRIVET_SRC_PARTS_DATABASES_DECISION_FORMAT_H_
#define TRIVET_SRC_PARTS_DATABASES_DECISION_FORMAT_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The id of each ResourceDatabase begins with this prefix.
inline constexpr char kResourceIdPrefix[] = "resource.";

using Receipts = std::map<std::string, std::string>;  // By database id.

// Whether `text` is a valid id or receipt: not empty, and only [A-Za-z0-9._-].
bool IsDatabaseWord(std::string_view text);

// Returns the TABLE of `id`, or "" if `id` is not from a DatabaseTransaction.
TRIVET_EXPORT std::string CommitPointOf(const TxnId& id);

// Returns TABLE#PROCESS, which is stored in TxnId::coordinator. `process` is
// the process's random id of 32 digits.
TRIVET_EXPORT std::string CoordinatorName(const std::string& table,
                                          uint64_t generation,
                                          const std::string& process);
TRIVET_EXPORT bool IsOfProcess(const TxnId& id, const std::string& process);
TRIVET_EXPORT uint64_t GenerationOf(const TxnId& id);  // 0 if `id` has none.

// SpanName appends a span's number to `stem`, which is a result of
// CoordinatorName. HasSpan tells whether `id` has such a number. BeginRow and
// EndRow return the ids of the rows that record a span's start and end. Their
// `span` is a result of SpanName.
TRIVET_EXPORT std::string SpanName(const std::string& stem, uint64_t number);
TRIVET_EXPORT bool HasSpan(const TxnId& id);
TRIVET_EXPORT TxnId BeginRow(const std::string& span);
TRIVET_EXPORT TxnId EndRow(const std::string& span);

// Returns the id of the row which records that `database` has lost its branch
// of the transaction `id`.
TRIVET_EXPORT TxnId LossRow(const TxnId& id, const std::string& database);

TRIVET_EXPORT std::string EncodeParts(const Receipts& receipts);

// Returns the receipts in `parts`. Returns kDataLoss if `parts` is malformed or
// has a later format version.
TRIVET_EXPORT absl::StatusOr<Receipts> DecodeParts(const std::string& parts);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_DECISION_FORMAT_H_
