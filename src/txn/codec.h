// SPDX-License-Identifier: Apache-2.0
//
// The encoding of messages and records, version 1.
//
//   payload  frame frame ...
//   frame    u8 version | u8 type | u32 size | u32 crc | body    little-endian;
//            crc: CRC-32C over version, type and body
//   record   u8 version | u8 type | body        the LogStore keeps them whole
//   body     varints (LEB128) and strings (varint length, bytes); every body
//            about a transaction begins with coordinator, epoch, sequence
//
// Frames 1 to 7 and records 1 to 10 are in the order of TxnMessage and
// TxnRecord. The types after them carry optional fields, and are written only
// if those are set:
//
//   frame 8    txn, u8 kind of no, result     before its VoteReply
//   frame 9    txn, horizon, work, key        replaces a PrepareRequest
//   frame 10   coordinator, seen              before its HorizonRequest
//   frame 11   coordinator, statement         before its HorizonNotice
//   frame 12   txn, horizon, key              replaces a look-up's request
//   frame 13   txn, after                     before its PrepareRequest
//   frame 14   txn, trace                     before frame 13 and its request
//   frame 15   txn, code, whole reason        before frame 8 and its vote
//   record 11  txn, work, result              replaces a Prepared
//   record 12  participant, resource, epochs  replaces a LogOwner
//
// The "kind of no" is 1 for a refusal, 2 for overload, 3 for a held row, 4 for
// a failing commit, and otherwise 0. The code is the number of an
// absl::StatusCode. A list of numbers is preceded by its length. A statement
// has the fields origin, next, undecided, unacknowledged and acknowledged.
//
// The reason of a no vote carries its cause; see vote_cause.h. An awaited
// commit is its DecisionNotice twice in a row, which a reader that does not
// know this rule takes for a harmless duplicate.
//
// A reader skips a frame whose type or kind of no it does not know, and
// reads the frames that follow. So a detail that may be ignored has a frame of
// its own before its message (8, 10, 11, 13, 14 and 15). A request that must
// not run without its detail has a type of its own (9 and 12). A log with an
// unknown record does not open.
//
// A body must have no trailing bytes. Lengths are
// checked against the remaining input before any allocation.
//
// Thread safety: the functions have no shared state.

#ifndef TRIVET_SRC_TXN_CODEC_H_
#define TRIVET_SRC_TXN_CODEC_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

TRIVET_EXPORT void AppendFrame(const TxnMessage& message,
                               const PeerTable& peers, std::string* payload);

// Returns an upper bound for the frames of a PrepareRequest with a coordinator
// name, work, key and trace of these sizes, whatever its id and horizon.
TRIVET_EXPORT size_t PrepareFrameSizeMax(size_t name_size, size_t work_size,
                                         size_t key_size = 0,
                                         size_t trace_size = 0);

// Returns an upper bound for the frames of a yes or read-only vote with a
// result of this size, whatever its id and reason.
TRIVET_EXPORT size_t VoteFrameSizeMax(size_t result_size);

// Maps the coordinator named in a frame to its PeerId, or returns nullopt to
// drop the frame. Called before the frame's other fields are read.
using CoordinatorResolver =
    absl::FunctionRef<std::optional<PeerId>(std::string_view full_name)>;

// The head of a frame that could not be decoded.
struct BadFrame {
  int version = 0;
  std::optional<int> type;  // Absent if the frame's size or checksum is wrong.
};

struct DecodedPayload {
  std::vector<TxnMessage> messages;
  // The number of dropped frames. A damaged frame and everything after it count
  // as one frame.
  size_t dropped = 0;
  // The last frame that could not be decoded. A frame that only the resolver
  // has rejected does not count.
  std::optional<BadFrame> bad_frame;
};

// Decodes a payload frame by frame. A frame with a valid checksum but an
// unknown version or type is skipped.
TRIVET_EXPORT DecodedPayload DecodePayload(std::string_view payload,
                                           CoordinatorResolver resolve);

TRIVET_EXPORT std::string EncodeRecord(const TxnRecord& record,
                                       const PeerTable& peers);

// Adds the record's names to `peers` without a limit, because the log is
// trusted. Returns kUnimplemented for a record from a newer trivet, and
// kDataLoss for a malformed one.
TRIVET_EXPORT absl::StatusOr<TxnRecord> DecodeRecord(std::string_view bytes,
                                                     PeerTable* peers);

// An audit that finds a loss stores its request in this format, so that the
// comparison can be repeated later:
//
//   u8 version | horizon | lost | u8 has_statement | statement, if any |
//   last commit, only in version 2
//
// DecodeAudit returns nullopt for any other bytes.
TRIVET_EXPORT std::string EncodeAudit(const AuditRequest& request);
TRIVET_EXPORT std::optional<AuditRequest> DecodeAudit(std::string_view bytes);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_CODEC_H_
