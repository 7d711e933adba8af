// SPDX-License-Identifier: Apache-2.0
//
// A front end's call and the coordinator's reply. On the wire, they are the
// protocol buffers of src/adapters/grpc/coordinator.proto. They are encoded by
// hand, because this module must not depend on the protobuf library.
//
// Thread safety: the structs are thread-compatible, and the functions share no
// state.

#ifndef TRIVET_SRC_TXN_CALLS_CALL_FORMAT_H_
#define TRIVET_SRC_TXN_CALLS_CALL_FORMAT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/txn/outcome.h"
#include "trivet/config.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The epoch of a coordinator's term, and the microseconds since its CallDesk
// was made. No stamp is issued twice, and a later stamp is larger.
using Stamp = std::pair<uint64_t, uint64_t>;

// A longer timeout is shortened to this.
inline constexpr absl::Duration kCallTimeoutMax = absl::Hours(24);

struct RemoteCall {
  std::string coordinator;
  RunOptions options;
  std::vector<Branch> branches;
  absl::Duration timeout = {};
  Stamp stamp = {};
};

struct RemoteReply {
  enum Kind { kNotServing, kNewStamp, kCommitted, kRefused, kFailed };
  Kind kind = kNotServing;
  // The Outcome for kCommitted and kRefused, and an error for the other kinds.
  absl::StatusOr<Outcome> result;
  Stamp stamp = {};
};

// The decoders skip unknown fields, and return nullopt for malformed bytes.
TRIVET_EXPORT std::string EncodeCall(const RemoteCall& call);
TRIVET_EXPORT std::optional<RemoteCall> DecodeCall(std::string_view bytes);
TRIVET_EXPORT std::string EncodeReply(const RemoteReply& reply);
TRIVET_EXPORT std::optional<RemoteReply> DecodeReply(std::string_view bytes);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_CALLS_CALL_FORMAT_H_
