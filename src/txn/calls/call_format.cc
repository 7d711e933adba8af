// SPDX-License-Identifier: Apache-2.0

#include "src/txn/calls/call_format.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/bytes.h"
#include "src/txn/outcome.h"
#include "src/txn/vote_cause.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

enum WireType : uint64_t { kNumber = 0, kFixed64 = 1, kText = 2, kFixed32 = 5 };

// The numbers of the fields.
namespace branch_field {
enum : uint64_t { kParticipant = 1, kWork };
}
namespace call_field {
enum : uint64_t {
  kCoordinator = 1,
  kTerm = 3,
  kStamp,
  kTimeout,
  kKey,
  kBranches,
  kIsLookUp,
  kTrace,
  kPrepareTimeout,
  kLine,
  kReturnsAtDecision
};
}
namespace reply_field {
enum : uint64_t {
  kKind = 1,
  kTerm,
  kStamp,
  kCode,
  kReason,
  kResults,
  kParticipant,
  kKeyHasCommitted,
  kTransaction
};
}

class ProtoWriter {
 public:
  void Number(uint64_t field, uint64_t value) {
    if (value == 0) return;
    ByteWriter(&bytes_).Varint(field << 3 | kNumber);
    ByteWriter(&bytes_).Varint(value);
  }
  void Item(uint64_t field, std::string_view value) {
    ByteWriter(&bytes_).Varint(field << 3 | kText);
    ByteWriter(&bytes_).Bytes(value);
  }
  void Text(uint64_t field, std::string_view value) {
    if (!value.empty()) Item(field, value);
  }
  void Millis(uint64_t field, absl::Duration value) {
    const absl::Duration rounded =
        absl::Ceil(std::clamp(value, absl::ZeroDuration(), kCallTimeoutMax),
                   absl::Milliseconds(1));
    Number(field, static_cast<uint64_t>(absl::ToInt64Milliseconds(rounded)));
  }
  const std::string& bytes() const { return bytes_; }

 private:
  std::string bytes_;
};

// If a singular field occurs several times, its last value counts, as in
// protobuf.
class ProtoReader {
 public:
  explicit ProtoReader(std::string_view bytes) : rest_(bytes) {
    while (rest_.ok() && rest_.remaining() > 0) ReadField();
  }

  bool ok() const { return rest_.ok(); }
  uint64_t Number(uint64_t field) { return numbers_[field]; }
  const std::vector<std::string_view>& Items(uint64_t field) {
    return texts_[field];
  }
  std::string Text(uint64_t field) {
    return Items(field).empty() ? "" : std::string(Items(field).back());
  }
  absl::Duration Millis(uint64_t field) {
    const auto most =
        static_cast<uint64_t>(absl::ToInt64Milliseconds(kCallTimeoutMax));
    return absl::Milliseconds(std::min(Number(field), most));
  }

 private:
  void ReadField() {
    const uint64_t tag = rest_.Varint();
    const uint64_t type = tag & 7U;
    if (type == kNumber) {
      numbers_[tag >> 3] = rest_.Varint();
    } else if (type == kText) {
      texts_[tag >> 3].push_back(rest_.Bytes(rest_.remaining()));
    } else if (type == kFixed64 || type == kFixed32) {
      rest_.Raw(type == kFixed64 ? 8 : 4);
    } else {
      rest_.Fail();
    }
  }

  ByteReader rest_;
  std::map<uint64_t, uint64_t> numbers_;
  std::map<uint64_t, std::vector<std::string_view>> texts_;
};

absl::StatusCode ErrorCodeOf(uint64_t number) {
  constexpr auto kLast =
      static_cast<uint64_t>(absl::StatusCode::kUnauthenticated);
  return number == 0 || number > kLast ? absl::StatusCode::kUnknown
                                       : static_cast<absl::StatusCode>(number);
}

// Returns the error or the refusal in `result`, or OK after a commit.
absl::Status ErrorInReply(const absl::StatusOr<Outcome>& result) {
  if (!result.ok() || !result->is_refusal) return result.status();
  return {result->refusal_code == absl::StatusCode::kOk
              ? absl::StatusCode::kFailedPrecondition
              : result->refusal_code,
          ReasonWithCause(result->cause, result->reason)};
}

}  // namespace

std::string EncodeCall(const RemoteCall& call) {
  ProtoWriter out;
  out.Text(call_field::kCoordinator, call.coordinator);
  out.Number(call_field::kTerm, call.stamp.first);
  out.Number(call_field::kStamp, call.stamp.second);
  out.Millis(call_field::kTimeout, call.timeout);
  out.Text(call_field::kKey, call.options.key);
  for (const Branch& branch : call.branches) {
    ProtoWriter one;
    one.Text(branch_field::kParticipant, branch.participant);
    one.Text(branch_field::kWork, branch.work);
    out.Item(call_field::kBranches, one.bytes());
  }
  out.Number(call_field::kIsLookUp, call.options.is_look_up ? 1 : 0);
  out.Text(call_field::kTrace, call.options.trace);
  out.Millis(call_field::kPrepareTimeout,
             call.options.prepare_timeout.value_or(absl::ZeroDuration()));
  out.Text(call_field::kLine, call.options.line);
  const bool returns_early =
      !call.options.await_apply && !call.options.is_look_up;
  out.Number(call_field::kReturnsAtDecision, returns_early ? 1 : 0);
  return out.bytes();
}

std::optional<RemoteCall> DecodeCall(std::string_view bytes) {
  ProtoReader in(bytes);
  if (!in.ok()) return std::nullopt;
  RemoteCall call;
  call.coordinator = in.Text(call_field::kCoordinator);
  call.stamp = {in.Number(call_field::kTerm), in.Number(call_field::kStamp)};
  call.timeout = in.Millis(call_field::kTimeout);
  call.options.key = in.Text(call_field::kKey);
  for (const std::string_view item : in.Items(call_field::kBranches)) {
    ProtoReader one(item);
    if (!one.ok()) return std::nullopt;
    call.branches.push_back(
        {one.Text(branch_field::kParticipant), one.Text(branch_field::kWork)});
  }
  call.options.is_look_up = in.Number(call_field::kIsLookUp) != 0;
  call.options.trace = in.Text(call_field::kTrace);
  if (in.Number(call_field::kPrepareTimeout) != 0)
    call.options.prepare_timeout = in.Millis(call_field::kPrepareTimeout);
  call.options.line = in.Text(call_field::kLine);
  call.options.await_apply = in.Number(call_field::kReturnsAtDecision) == 0 &&
                             !call.options.is_look_up;
  return call;
}

std::string EncodeReply(const RemoteReply& reply) {
  const absl::StatusOr<Outcome>& result = reply.result;
  const absl::Status error = ErrorInReply(result);
  ProtoWriter out;
  out.Number(reply_field::kKind, reply.kind);
  out.Number(reply_field::kTerm, reply.stamp.first);
  out.Number(reply_field::kStamp, reply.stamp.second);
  out.Number(reply_field::kCode, static_cast<uint64_t>(error.code()));
  out.Text(reply_field::kReason, std::string(error.message()));
  if (!result.ok()) return out.bytes();
  for (const std::string& one : result->results)
    out.Item(reply_field::kResults, one);
  out.Text(reply_field::kParticipant, result->no_voter);
  out.Number(reply_field::kKeyHasCommitted, result->key_has_committed ? 1 : 0);
  out.Text(reply_field::kTransaction, result->id.ToString());
  return out.bytes();
}

std::optional<RemoteReply> DecodeReply(std::string_view bytes) {
  ProtoReader in(bytes);
  if (!in.ok() || in.Number(reply_field::kKind) > RemoteReply::kFailed)
    return std::nullopt;
  const absl::StatusCode code = ErrorCodeOf(in.Number(reply_field::kCode));
  RemoteReply reply = {
      static_cast<RemoteReply::Kind>(in.Number(reply_field::kKind)),
      absl::Status(code, in.Text(reply_field::kReason)),
      {in.Number(reply_field::kTerm), in.Number(reply_field::kStamp)}};
  const bool is_refusal = reply.kind == RemoteReply::kRefused;
  if (!is_refusal && reply.kind != RemoteReply::kCommitted) return reply;
  Outcome outcome;
  outcome.id =
      TxnId::Parse(in.Text(reply_field::kTransaction)).value_or(TxnId());
  outcome.decision = is_refusal ? Decision::kAbort : Decision::kCommit;
  outcome.reason = in.Text(reply_field::kReason);
  for (const std::string_view item : in.Items(reply_field::kResults))
    outcome.results.emplace_back(item);
  outcome.is_refusal = is_refusal;
  outcome.no_voter = in.Text(reply_field::kParticipant);
  outcome.key_has_committed = in.Number(reply_field::kKeyHasCommitted) != 0;
  if (is_refusal) {
    outcome.refusal_code = code;
    outcome.cause = TakeCause(&outcome.reason);
  }
  reply.result = std::move(outcome);
  return reply;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
