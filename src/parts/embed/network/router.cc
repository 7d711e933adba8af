// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/network/router.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/host_stores.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/host/event_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

Router::Router(Executor* executor, std::string node, SendBytes send,
               std::function<bool(Frame)> receive, const EventLog* log,
               bool is_of_cluster)
    : executor_(executor),
      node_(std::move(node)),
      is_of_cluster_(is_of_cluster),
      send_(std::make_shared<SendBytes>(std::move(send))),
      receive_(std::move(receive)),
      log_(log, "embed", "node " + internal::Quoted(node_)) {}

void Router::Send(Envelope envelope) {
  SendFrame(
      envelope.from == node_ ? Frame::kToCoordinator : Frame::kToParticipant,
      std::string(absl::StripSuffix(envelope.to, kCoordinatorSuffix)),
      std::move(envelope.payload));
}

absl::Status Router::CheckRoute(const std::string& from, const std::string& to,
                                size_t /*payload_size*/) const {
  if (retired_.Has(to)) {
    return absl::InvalidArgumentError(
        "node " + internal::Quoted(to) +
        " was retired; choose a new name for a new node");
  }
  return from == node_ ? absl::OkStatus()
                       : CheckNodeName("a branch's node", to);
}

void Router::SendFrame(uint64_t kind, std::string to, std::string payload) {
  executor_->Post([this, send = send_,
                   frame = Frame{kind, stamp_, node_, std::move(to),
                                 std::move(payload)}]() mutable {
    if (frame.to == node_) {
      receive_(std::move(frame));
    } else if (!retired_.Drops(frame, executor_->Now())) {
      if (frame.kind == Frame::kToParticipant) silent_.Send({"", frame.to, ""});
      frame.kind = Translate(frame.kind);
      (*send)(frame.to, Seal(frame));
    }
  });
}

bool Router::Deliver(std::string_view bytes) {
  std::optional<Frame> frame = Unseal<Frame>(bytes);
  if (!frame.has_value()) {
    return Drop(absl::StrCat(
        "its ", bytes.size(),
        " bytes are damaged; pass Deliver exactly the bytes of one `send`"));
  }
  if (frame->to != node_) {
    return Drop(absl::StrCat("it is for node ", internal::Quoted(frame->to),
                             "; check the addresses that node ",
                             internal::Quoted(frame->from), " has"));
  }
  frame->kind = Translate(frame->kind);
  if (frame->kind == Frame::kToClusterParticipant ||
      frame->kind == Frame::kToClusterCoordinator ||
      (!is_of_cluster_ && (frame->kind == Frame::kReport ||
                           frame->kind == Frame::kForwardedTries))) {
    return Drop(absl::StrCat(
        "only one of this node and node ", internal::Quoted(frame->from),
        " is an embed::Cluster; restart the other as one too"));
  }
  retired_.NoteFrameFrom(frame->from, executor_->Now());
  if (frame->kind == Frame::kToCoordinator) silent_.NoteAnswer(frame->from);
  uint64_t own = stamp_;
  while (own < frame->stamp &&
         !stamp_.compare_exchange_weak(own, frame->stamp)) {
  }
  return receive_(*std::move(frame)) ||
         Drop("a newer trivet has sent it; upgrade this node");
}

uint64_t Router::Translate(uint64_t kind) const {
  constexpr uint64_t kOffset =
      Frame::kToClusterParticipant - Frame::kToParticipant;
  if (!is_of_cluster_) return kind;
  if (kind == Frame::kToParticipant || kind == Frame::kToCoordinator)
    return kind + kOffset;
  if (kind == Frame::kToClusterParticipant ||
      kind == Frame::kToClusterCoordinator)
    return kind - kOffset;
  return kind;
}

bool Router::Drop(const std::string& why) {
  const internal::MutexLock lock(&mu_);
  log_.Note(executor_->Now(), LogEvent::Level::kWarning, "bad_message",
            "a message was dropped: " + why);
  return false;
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
