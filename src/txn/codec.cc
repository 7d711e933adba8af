// SPDX-License-Identifier: Apache-2.0

#include "src/txn/codec.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/txn/audit/commit_counts.h"
#include "src/txn/peer_table.h"
#include "src/txn/vote_cause.h"
#include "src/txn/vote_reason.h"
#include "trivet/txn/audit.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_message.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr uint8_t kVersion = 1;
// EncodeAudit writes this version if the request has a last commit.
constexpr char kVersionWithLastCommit = 2;
constexpr size_t kFrameHeadSize = 10;

// These types have no alternative of their own in TxnMessage or TxnRecord,
// because a new alternative would break programs that visit those variants.
constexpr uint8_t kVoteDetailFrame = 8;
constexpr uint8_t kKeyedPrepareFrame = 9;
constexpr uint8_t kSeenFrame = 10;
constexpr uint8_t kStatementFrame = 11;
constexpr uint8_t kLookUpFrame = 12;
constexpr uint8_t kAfterFrame = 13;
constexpr uint8_t kTraceFrame = 14;
constexpr uint8_t kRefusalFrame = 15;
constexpr uint8_t kPreparedWithResult = 11;
constexpr uint8_t kOwnerWithResource = 12;
constexpr uint8_t kRecordTypeMax = kOwnerWithResource;

// Typical sizes, to reserve memory once.
constexpr size_t kUsualFrameSize = 50;
constexpr size_t kUsualRecordSize = 110;

template <typename T, typename... Structs>
constexpr bool kIs = (std::is_same_v<std::remove_const_t<T>, Structs> || ...);

// The fields of each message and record in wire order, shared by the writer and
// the reader.
template <typename T>
auto FieldsOf(T& s) {
  if constexpr (kIs<T, DecisionAck, DecisionInquiry, Ended, Forgotten, Applied>)
    return std::tie(s.txn);
  if constexpr (kIs<T, DecisionNotice, Resolved, Heuristic>)
    return std::tie(s.txn, s.decision);
  if constexpr (kIs<T, HorizonNotice, HorizonPassed>)
    return std::tie(s.coordinator, s.horizon);
  if constexpr (kIs<T, PrepareRequest>)
    return std::tie(s.txn, s.horizon, s.work);
  if constexpr (kIs<T, VoteReply>) return std::tie(s.txn, s.vote);
  if constexpr (kIs<T, HorizonRequest>) return std::tie(s.coordinator);
  if constexpr (kIs<T, LogIdentity>) return std::tie(s.id);
  if constexpr (kIs<T, CommitDecided>) return std::tie(s.txn, s.yes_voters);
  if constexpr (kIs<T, Prepared>) return std::tie(s.txn, s.work);
  if constexpr (kIs<T, LogOwner>) return std::tie(s.participant);
  if constexpr (kIs<T, CommitStatement>) {
    return std::tie(s.origin, s.next, s.undecided, s.unacknowledged,
                    s.acknowledged);
  }
}

// The byte that says what kind of no a vote is.
template <typename V>
struct KindOfNo {
  V* vote;
};

// Like FieldsOf, but for the frame and record types that carry optional fields.
template <typename T>
auto AllFieldsOf(T& s) {
  if constexpr (kIs<T, VoteReply>) {
    using V = std::remove_reference_t<decltype((s.vote))>;
    return std::make_tuple(std::ref(s.txn), KindOfNo<V>{&s.vote},
                           std::ref(s.vote.result));
  }
  if constexpr (kIs<T, PrepareRequest>)
    return std::tie(s.txn, s.horizon, s.work, s.key);
  if constexpr (kIs<T, HorizonRequest>) return std::tie(s.coordinator, s.seen);
  if constexpr (kIs<T, HorizonNotice>)
    return std::tie(s.coordinator, s.statement);
  if constexpr (kIs<T, Prepared>) return std::tie(s.txn, s.work, s.result);
  if constexpr (kIs<T, LogOwner>)
    return std::tie(s.participant, s.resource, s.epoch_min, s.epoch_max);
}

template <typename Request>
auto LookUpFieldsOf(Request& s) {
  return std::tie(s.txn, s.horizon, s.key);
}

// The obstacles that are encoded as the kinds of no 2, 3 and 4. kConflict is
// not sent, because only the participant uses it.
constexpr Vote::Obstacle kObstacles[] = {Vote::kOverload, Vote::kHeldRow,
                                         Vote::kFailingCommit};

uint8_t KindOf(const Vote& vote) {
  if (vote.is_refusal) return 1;
  const auto* const end = std::end(kObstacles);
  const auto* const found = std::find(kObstacles, end, vote.obstacle);
  return found == end ? 0 : static_cast<uint8_t>(2 + (found - kObstacles));
}

// Whether `code` is an error code that every release of abseil knows.
bool IsCodeToSend(uint64_t code) {
  using Code = absl::StatusCode;
  return code != 0 && code <= static_cast<uint64_t>(Code::kUnauthenticated);
}

uint64_t CodeOf(const Vote& vote) {
  const auto code = static_cast<uint64_t>(vote.refusal_code);
  return vote.is_refusal && IsCodeToSend(code)
             ? code
             : static_cast<uint64_t>(Vote().refusal_code);
}

bool NeedsRefusalFrame(const Vote& vote) {
  return KeepsWholeReason(vote) &&
         (vote.reason.size() > Vote::kReasonBytesMax ||
          CodeOf(vote) != CodeOf(Vote()));
}

// Whether a value has an optional field set, and so needs one of the types that
// AllFieldsOf describes. Each value has exactly one encoding.
bool NeedsAllFields(const VoteReply& m) {
  return KindOf(m.vote) != 0 || !m.vote.result.empty();
}
bool NeedsAllFields(const PrepareRequest& m) { return !m.key.empty(); }
bool NeedsAllFields(const HorizonRequest& m) { return m.seen.has_value(); }
bool NeedsAllFields(const HorizonNotice& m) { return m.statement.has_value(); }
bool NeedsAllFields(const Prepared& r) { return !r.result.empty(); }
bool NeedsAllFields(const LogOwner& r) { return !r.resource.empty(); }

// Returns null unless `variant` holds a T that needs all of its fields.
template <typename T, typename Variant>
const T* WithAllFields(const Variant& variant) {
  const T* const value = std::get_if<T>(&variant);
  return value != nullptr && NeedsAllFields(*value) ? value : nullptr;
}

class FieldWriter {
 public:
  FieldWriter(const PeerTable& peers, std::string* out)
      : peers_(peers), bytes_(out) {}

  template <typename Tuple>
  void WriteAll(const Tuple& fields) {
    std::apply([this](const auto&... field) { (this->Write(field), ...); },
               fields);
  }

 private:
  void Write(bool flag) { bytes_.U8(flag ? 1 : 0); }
  void Write(uint64_t number) { bytes_.Varint(number); }
  void Write(PeerId peer) { bytes_.Bytes(peers_.Name(peer)); }
  void Write(const std::string& text) { bytes_.Bytes(text); }
  void Write(TxnNumber number) {
    bytes_.Varint(number.epoch);
    bytes_.Varint(number.sequence);
  }
  void Write(const TxnKey& txn) {
    Write(txn.coordinator);
    Write(txn.number);
  }
  void Write(Decision decision) {
    bytes_.U8(decision == Decision::kCommit ? 1 : 2);
  }
  void Write(const Vote& vote) {
    bytes_.U8(vote.kind == Vote::kYes ? 1 : vote.kind == Vote::kNo ? 2 : 3);
    bytes_.Bytes(
        std::string_view(vote.reason).substr(0, Vote::kReasonBytesMax));
  }
  void Write(KindOfNo<const Vote> no) { bytes_.U8(KindOf(*no.vote)); }
  void Write(const CommitStatement& statement) {
    WriteAll(FieldsOf(statement));
  }
  template <typename T>
  void Write(const std::vector<T>& list) {
    bytes_.Varint(list.size());
    for (const T& item : list) Write(item);
  }
  // Writes no flag for presence. The reader learns whether the value is set
  // from the frame's type, or from a preceding field.
  template <typename T>
  void Write(const std::optional<T>& value) {
    if (value.has_value()) Write(*value);
  }

  const PeerTable& peers_;
  ByteWriter bytes_;
};

class FieldReader {
 public:
  using Resolver = absl::FunctionRef<std::optional<PeerId>(std::string_view)>;

  FieldReader(std::string_view bytes, Resolver resolve)
      : bytes_(bytes), resolve_(resolve) {}

  template <typename Tuple>
  void ReadSome(Tuple fields) {
    std::apply([this](auto&... field) { (this->Read(&field), ...); }, fields);
  }

  // Returns false if the bytes are malformed or the resolver rejects a name.
  template <typename Tuple>
  bool ReadAll(Tuple fields) {
    ReadSome(fields);
    return bytes_.Finished();
  }

  bool has_rejected_name() const { return has_rejected_name_; }

 private:
  void Read(bool* flag) {
    const uint8_t byte = bytes_.U8();
    if (byte > 1) return bytes_.Fail();
    *flag = byte == 1;
  }
  void Read(uint64_t* number) { *number = bytes_.Varint(); }
  void Read(PeerId* peer) {
    const std::string_view name = bytes_.Bytes(PeerTable::kNameBytesMax);
    if (!bytes_.ok()) return;
    const std::optional<PeerId> known = resolve_(name);
    has_rejected_name_ = !known;
    if (!known) return bytes_.Fail();
    *peer = *known;
  }
  void Read(std::string* text) { *text = bytes_.Bytes(bytes_.remaining()); }
  void Read(TxnNumber* number) {
    number->epoch = bytes_.Varint();
    number->sequence = bytes_.Varint();
  }
  void Read(TxnKey* txn) {
    Read(&txn->coordinator);
    Read(&txn->number);
  }
  void Read(Decision* decision) {
    const uint8_t byte = bytes_.U8();
    if (byte != 1 && byte != 2) return bytes_.Fail();
    *decision = byte == 1 ? Decision::kCommit : Decision::kAbort;
  }
  void Read(Vote* vote) {
    const uint8_t byte = bytes_.U8();
    if (byte < 1 || byte > 3) return bytes_.Fail();
    vote->kind = byte == 1   ? Vote::kYes
                 : byte == 2 ? Vote::kNo
                             : Vote::kReadOnly;
    vote->reason = bytes_.Bytes(Vote::kReasonBytesMax);
  }
  void Read(const KindOfNo<Vote>* no) {
    const uint8_t byte = bytes_.U8();
    if (byte >= 2 + std::size(kObstacles)) return bytes_.Fail();
    no->vote->is_refusal = byte == 1;
    if (byte > 1) no->vote->obstacle = kObstacles[byte - 2];
  }
  void Read(CommitStatement* statement) { ReadSome(FieldsOf(*statement)); }
  template <typename T>
  void Read(std::vector<T>* list) {
    const uint64_t count = bytes_.Varint();
    // Each item takes at least one byte, which bounds the allocation.
    if (count > bytes_.remaining()) return bytes_.Fail();
    list->resize(static_cast<size_t>(count));
    for (T& item : *list) Read(&item);
  }
  template <typename T>
  void Read(std::optional<T>* value) {
    *value = T();
    Read(&**value);
  }

  ByteReader bytes_;
  Resolver resolve_;
  bool has_rejected_name_ = false;
};

template <typename Variant>
uint8_t TypeOf(const Variant& variant) {
  return static_cast<uint8_t>(variant.index() + 1);
}

template <typename Variant>
bool IsKnownType(uint8_t type) {
  return type >= 1 && type <= std::variant_size_v<Variant>;
}

// REQUIRES: IsKnownType<Variant>(type).
template <typename Variant, size_t Index = 0>
bool ReadBody(uint8_t type, FieldReader* reader, Variant* out) {
  if constexpr (Index + 1 < std::variant_size_v<Variant>) {
    if (type != Index + 1) {
      return ReadBody<Variant, Index + 1>(type, reader, out);
    }
  }
  return reader->ReadAll(FieldsOf(out->template emplace<Index>()));
}

template <typename T, typename Variant>
bool ReadAllFields(FieldReader* reader, Variant* out) {
  T& value = out->template emplace<T>();
  return reader->ReadAll(AllFieldsOf(value)) && NeedsAllFields(value);
}

uint32_t FrameChecksum(std::string_view version_and_type,
                       std::string_view body) {
  return ExtendCrc32c(Crc32c(version_and_type), body);
}

template <typename Tuple>
void WriteFrame(uint8_t type, const Tuple& fields, const PeerTable& peers,
                std::string* payload) {
  const size_t start = payload->size();
  payload->append(kFrameHeadSize, '\0');  // Filled in when the body is known.
  FieldWriter(peers, payload).WriteAll(fields);
  const auto body = std::string_view(*payload).substr(start + kFrameHeadSize);
  char* const head = payload->data() + start;
  StoreLittleEndian(kVersion, head);
  StoreLittleEndian(type, head + 1);
  StoreLittleEndian(static_cast<uint32_t>(body.size()), head + 2);
  StoreLittleEndian(FrameChecksum({head, 2}, body), head + 6);
}

bool ReadRefusal(FieldReader* reader, VoteReply* reply) {
  uint64_t code = 0;
  Vote& vote = reply->vote;
  if (!reader->ReadAll(std::tie(reply->txn, code, vote.reason)) ||
      !IsCodeToSend(code) || vote.reason.size() > Vote::kRefusalBytesMax)
    return false;
  vote.refusal_code = static_cast<absl::StatusCode>(code);
  return true;
}

bool ReadMessage(uint8_t type, FieldReader* reader, TxnMessage* message) {
  if (IsKnownType<TxnMessage>(type)) return ReadBody(type, reader, message);
  if (type == kVoteDetailFrame)
    return ReadAllFields<VoteReply>(reader, message);
  if (type == kRefusalFrame)
    return ReadRefusal(reader, &message->emplace<VoteReply>());
  if (type == kSeenFrame) return ReadAllFields<HorizonRequest>(reader, message);
  if (type == kStatementFrame)
    return ReadAllFields<HorizonNotice>(reader, message);
  if (type == kLookUpFrame) {
    auto& request = message->emplace<PrepareRequest>();
    request.is_look_up = true;
    return reader->ReadAll(LookUpFieldsOf(request));
  }
  if (type == kAfterFrame) {
    auto& request = message->emplace<PrepareRequest>();
    return reader->ReadAll(std::tie(request.txn, request.after)) &&
           !request.after.empty();
  }
  if (type == kTraceFrame) {
    auto& request = message->emplace<PrepareRequest>();
    return reader->ReadAll(std::tie(request.txn, request.trace)) &&
           !request.trace.empty();
  }
  return type == kKeyedPrepareFrame &&
         ReadAllFields<PrepareRequest>(reader, message);
}

bool IsDetail(uint8_t type) {
  return type == kVoteDetailFrame || type == kSeenFrame ||
         type == kStatementFrame || type == kAfterFrame ||
         type == kTraceFrame || type == kRefusalFrame;
}

// A detail is a frame that carries optional fields for the message after it.
// Returns whether a detail of this type may follow another detail of the same
// message.
bool IsSecondDetail(uint8_t type) {
  return type == kAfterFrame || type == kVoteDetailFrame;
}

// Merges the code and the whole reason of a refusal (frame 15) into the vote's
// other detail (frame 8). Returns false if the encoder would never write this
// pair of frames.
bool AddRefusal(VoteReply* refusal, Vote* detail) {
  if (NeedsAllFields(*refusal)) return false;
  Vote both = *detail;
  both.refusal_code = refusal->vote.refusal_code;
  both.reason = std::move(refusal->vote.reason);
  if (!NeedsRefusalFrame(both) ||
      CodeOf(both) != static_cast<uint64_t>(both.refusal_code))
    return false;
  *detail = std::move(both);
  return true;
}

bool AddDetailOfVote(VoteReply* detail, Vote* vote) {
  Vote& from = detail->vote;
  if (!NeedsAllFields(*detail)) return false;
  if (NeedsRefusalFrame(from)) {
    if (vote->kind != Vote::kNo ||
        vote->reason != from.reason.substr(0, Vote::kReasonBytesMax))
      return false;
    vote->reason = std::move(from.reason);
    vote->refusal_code = from.refusal_code;
  }
  vote->is_refusal = from.is_refusal;
  vote->obstacle = from.obstacle;
  vote->result = std::move(from.result);
  return true;
}

// Adds the fields of the previous frame to `message`. Returns false if they
// belong to another message.
bool AddDetail(TxnMessage* detail, TxnMessage* message) {
  if (detail->index() != message->index()) return false;
  if (auto* const reply = std::get_if<VoteReply>(message)) {
    auto& from = std::get<VoteReply>(*detail);
    if (reply->txn != from.txn) return false;
    return NeedsAllFields(*reply) ? AddRefusal(&from, &reply->vote)
                                  : AddDetailOfVote(&from, &reply->vote);
  }
  if (auto* const prepare = std::get_if<PrepareRequest>(message)) {
    auto& from = std::get<PrepareRequest>(*detail);
    if (prepare->txn != from.txn) return false;
    if (!from.after.empty()) {
      if (!prepare->after.empty()) return false;
      prepare->after = std::move(from.after);
    }
    prepare->trace = std::move(from.trace);
  } else if (auto* const request = std::get_if<HorizonRequest>(message)) {
    const auto& from = std::get<HorizonRequest>(*detail);
    if (request->coordinator != from.coordinator) return false;
    request->seen = from.seen;
  } else if (auto* const notice = std::get_if<HorizonNotice>(message)) {
    auto& from = std::get<HorizonNotice>(*detail);
    if (notice->coordinator != from.coordinator) return false;
    notice->statement = std::move(from.statement);
  }
  return true;
}

template <typename Tuple>
std::string WriteRecord(uint8_t type, const Tuple& fields,
                        const PeerTable& peers) {
  std::string bytes;
  bytes.reserve(kUsualRecordSize);
  ByteWriter head(&bytes);
  head.U8(kVersion);
  head.U8(type);
  FieldWriter(peers, &bytes).WriteAll(fields);
  return bytes;
}

// REQUIRES: `type` is 1 to kRecordTypeMax.
bool ReadRecord(uint8_t type, FieldReader* reader, TxnRecord* record) {
  if (type == kPreparedWithResult)
    return ReadAllFields<Prepared>(reader, record);
  if (type == kOwnerWithResource)
    return ReadAllFields<LogOwner>(reader, record);
  return ReadBody(type, reader, record);
}

void WriteFrames(const TxnMessage& message, const PeerTable& peers,
                 std::string* payload) {
  if (const auto* request = std::get_if<PrepareRequest>(&message)) {
    // The trace goes first, because a reader that skips a frame also drops the
    // details that came before that frame.
    if (!request->trace.empty())
      WriteFrame(kTraceFrame, std::tie(request->txn, request->trace), peers,
                 payload);
    if (!request->after.empty())
      WriteFrame(kAfterFrame, std::tie(request->txn, request->after), peers,
                 payload);
    if (request->is_look_up)
      return WriteFrame(kLookUpFrame, LookUpFieldsOf(*request), peers, payload);
  }
  if (const auto* request = WithAllFields<PrepareRequest>(message))
    return WriteFrame(kKeyedPrepareFrame, AllFieldsOf(*request), peers,
                      payload);
  if (const auto* reply = WithAllFields<VoteReply>(message)) {
    if (NeedsRefusalFrame(reply->vote)) {
      WriteFrame(
          kRefusalFrame,
          std::make_tuple(reply->txn, CodeOf(reply->vote),
                          reply->vote.reason.substr(0, Vote::kRefusalBytesMax)),
          peers, payload);
    }
    WriteFrame(kVoteDetailFrame, AllFieldsOf(*reply), peers, payload);
  }
  if (const auto* request = WithAllFields<HorizonRequest>(message))
    WriteFrame(kSeenFrame, AllFieldsOf(*request), peers, payload);
  if (const auto* notice = WithAllFields<HorizonNotice>(message))
    WriteFrame(kStatementFrame, AllFieldsOf(*notice), peers, payload);
  std::visit(
      [&](const auto& m) {
        WriteFrame(TypeOf(message), FieldsOf(m), peers, payload);
      },
      message);
}

// Moves the cause of a no vote out of its reason, where AppendFrame has put it.
void RestoreCause(TxnMessage* message) {
  auto* const reply = std::get_if<VoteReply>(message);
  if (reply != nullptr && reply->vote.kind == Vote::kNo)
    reply->vote.cause = TakeCause(&reply->vote.reason);
}

// Merges the last two messages into an awaited commit, if they are the same
// notice of a commit. REQUIRES: they have come from adjacent frames.
void MergeAwaitedCommit(std::vector<TxnMessage>* messages) {
  const auto* const last = std::get_if<DecisionNotice>(&messages->back());
  auto* const first = std::get_if<DecisionNotice>(&messages->end()[-2]);
  if (first == nullptr || last == nullptr || first->is_awaited ||
      first->txn != last->txn || first->decision != Decision::kCommit ||
      last->decision != Decision::kCommit)
    return;
  first->is_awaited = true;
  messages->pop_back();
}

}  // namespace

void AppendFrame(const TxnMessage& message, const PeerTable& peers,
                 std::string* payload) {
  const auto* const reply = std::get_if<VoteReply>(&message);
  if (reply != nullptr && reply->vote.cause != Vote::kNoCause) {
    VoteReply sent = *reply;
    sent.vote.reason = ReasonWithCause(sent.vote.cause, sent.vote.reason);
    return WriteFrames(std::move(sent), peers, payload);
  }
  WriteFrames(message, peers, payload);
  const auto* const notice = std::get_if<DecisionNotice>(&message);
  if (notice != nullptr && notice->is_awaited)
    WriteFrames(message, peers, payload);
}

size_t PrepareFrameSizeMax(size_t name_size, size_t work_size, size_t key_size,
                           size_t trace_size) {
  // The most bytes that the varints take: two sizes, and two transaction
  // numbers.
  constexpr size_t kVarints = 2 + 4 * 10 + 5;
  const size_t frame = kFrameHeadSize + kVarints + name_size;
  return frame + work_size + (key_size == 0 ? 0 : 2 + key_size) +
         (trace_size == 0 ? 0 : frame + trace_size);
}

size_t VoteFrameSizeMax(size_t result_size) {
  // Each of a vote's two frames has fewer fields than a PrepareRequest.
  return PrepareFrameSizeMax(PeerTable::kNameBytesMax, result_size) +
         PrepareFrameSizeMax(PeerTable::kNameBytesMax, Vote::kReasonBytesMax);
}

DecodedPayload DecodePayload(std::string_view payload,
                             CoordinatorResolver resolve) {
  DecodedPayload decoded;
  decoded.messages.reserve(
      std::min<size_t>(payload.size() / kUsualFrameSize, 256));
  ByteReader frames(payload);
  // The detail from the previous frame, valid if `has_detail` is set. It is not
  // a std::optional, because g++ 14 would give a false warning.
  TxnMessage detail;
  bool has_detail = false;
  bool follows_message = false;  // The previous frame has ended a message.
  while (frames.remaining() > 0) {
    const auto version =
        static_cast<uint8_t>(payload[payload.size() - frames.remaining()]);
    const std::string_view version_and_type = frames.Raw(2);
    const uint32_t size = frames.U32();
    const uint32_t checksum = frames.U32();
    const std::string_view body = frames.Raw(size);
    if (!frames.ok() || FrameChecksum(version_and_type, body) != checksum) {
      ++decoded.dropped;
      decoded.bad_frame = BadFrame{version, std::nullopt};
      break;
    }
    const auto type = static_cast<uint8_t>(version_and_type[1]);
    FieldReader reader(body, resolve);
    TxnMessage& message = decoded.messages.emplace_back();
    const bool ok = version == kVersion && ReadMessage(type, &reader, &message);
    if (ok && !IsDetail(type)) {
      if (has_detail && AddDetail(&detail, &message)) --decoded.dropped;
      has_detail = false;
      RestoreCause(&message);
      if (std::exchange(follows_message, true))
        MergeAwaitedCommit(&decoded.messages);
      continue;
    }
    follows_message = false;
    if (!ok && !reader.has_rejected_name())
      decoded.bad_frame = BadFrame{version, type};
    if (ok && IsSecondDetail(type) && has_detail &&
        AddDetail(&detail, &message))
      --decoded.dropped;
    // A detail counts as dropped until it has been merged into its message.
    ++decoded.dropped;
    has_detail = ok;
    if (ok) detail = std::move(message);
    decoded.messages.pop_back();
  }
  return decoded;
}

std::string EncodeRecord(const TxnRecord& record, const PeerTable& peers) {
  if (const auto* prepared = WithAllFields<Prepared>(record))
    return WriteRecord(kPreparedWithResult, AllFieldsOf(*prepared), peers);
  if (const auto* owner = WithAllFields<LogOwner>(record))
    return WriteRecord(kOwnerWithResource, AllFieldsOf(*owner), peers);
  if (const auto* commit = std::get_if<CommitDecided>(&record);
      commit != nullptr && !commit->counts.empty()) {
    const std::vector<std::string> voters = VotersWithCounts(*commit, peers);
    return WriteRecord(TypeOf(record), std::tie(commit->txn, voters), peers);
  }
  return std::visit(
      [&](const auto& r) {
        return WriteRecord(TypeOf(record), FieldsOf(r), peers);
      },
      record);
}

absl::StatusOr<TxnRecord> DecodeRecord(std::string_view bytes,
                                       PeerTable* peers) {
  ByteReader head(bytes);
  const uint8_t version = head.U8();
  const uint8_t type = head.U8();
  if (!head.ok() || version == 0 || type == 0) {
    return absl::DataLossError(absl::StrCat(
        "not a transaction record: ", bytes.size(), " bytes, version ",
        static_cast<int>(version), ", type ", static_cast<int>(type)));
  }
  if (version > kVersion || type > kRecordTypeMax) {
    return absl::UnimplementedError(absl::StrCat(
        "transaction record of version ", static_cast<int>(version), ", type ",
        static_cast<int>(type), "; this trivet knows version ",
        static_cast<int>(kVersion), ", types up to ",
        static_cast<int>(kRecordTypeMax)));
  }
  const auto intern = [peers](std::string_view name) {
    return std::optional<PeerId>(peers->Intern(name));
  };
  FieldReader reader(bytes.substr(2), intern);
  TxnRecord record;
  if (!ReadRecord(type, &reader, &record)) {
    return absl::DataLossError(
        absl::StrCat("damaged transaction record of type ",
                     static_cast<int>(type), ", ", bytes.size(), " bytes"));
  }
  if (auto* const commit = std::get_if<CommitDecided>(&record))
    SplitCountsFromVoters(*peers, commit);
  return record;
}

std::string EncodeAudit(const AuditRequest& request) {
  std::string bytes(
      1, request.last_commit ? kVersionWithLastCommit : char{kVersion});
  const bool has_statement = request.statement.has_value();
  FieldWriter(PeerTable(), &bytes)
      .WriteAll(std::tie(request.horizon, request.lost, has_statement,
                         request.statement, request.last_commit));
  return bytes;
}

std::optional<AuditRequest> DecodeAudit(std::string_view bytes) {
  if (bytes.empty() ||
      (bytes[0] != kVersion && bytes[0] != kVersionWithLastCommit))
    return std::nullopt;
  const auto no_names = [](std::string_view) {
    return std::optional<PeerId>();
  };
  FieldReader reader(bytes.substr(1), no_names);
  AuditRequest request;
  bool has_statement = false;
  reader.ReadSome(std::tie(request.horizon, request.lost, has_statement));
  if (has_statement) reader.ReadSome(std::tie(request.statement));
  if (bytes[0] != kVersion) reader.ReadSome(std::tie(request.last_commit));
  if (!reader.ReadAll(std::tie())) return std::nullopt;
  return request;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
