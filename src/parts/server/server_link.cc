// SPDX-License-Identifier: Apache-2.0

#include "src/parts/server/server_link.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/problem_log.h"
#include "src/internal/quoted.h"
#include "src/parts/server/loop_thread.h"
#include "trivet/host/event_log.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/process_log.h"
#include "trivet/host/transport.h"
#include "trivet/parts/node/node.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// A problem is logged once it has lasted this long, so that a peer's quick
// restart raises no alarm.
constexpr absl::Duration kLinkGrace = absl::Seconds(5);

// A node that gets no message for this long is no longer needed, for example
// because it was removed. This is well above the default resend_max.
constexpr absl::Duration kNoLongerNeeded = absl::Seconds(30);

}  // namespace

ServerLink::ServerLink(const Node& node, std::string name,
                       const LoopThread* loop, const EventLog* log)
    : executor_(node.executor()),
      transport_(node.transport()),
      name_(std::move(name)),
      loop_(loop),
      dropped_(transport_->Diagnose().dropped),
      log_(log != nullptr ? log : ProcessLog(), "embed",
           "node " + Quoted(name_)) {}

absl::Status ServerLink::Check(size_t bytes_max) const {
  const std::vector<std::string> taken = transport_->Diagnose().local_roles;
  if (std::find(taken.begin(), taken.end(), name_) != taken.end()) {
    return absl::AlreadyExistsError(
        absl::StrCat("the name ", Quoted(name_),
                     " is already in use on this Node; destroy its user "
                     "first, or choose another name"));
  }
  absl::Status status = transport_->CheckCertificate(name_);
  if (!status.ok()) return status;
  // Leave room for the receiver's name, which may be longer than this node's.
  status =
      transport_->CheckRoute(name_, name_, bytes_max + Envelope::kNameBytesMax);
  // A node needs no address for itself.
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

void ServerLink::Open(Receiver receiver) {
  is_registered_ = true;
  transport_->Register(
      name_, [self = shared_from_this(), to = std::move(receiver)](
                 const Envelope& envelope) { self->Receive(to, envelope); });
  WatchLater();
}

void ServerLink::Close() {
  if (std::exchange(is_registered_, false)) transport_->Unregister(name_);
  gate_.Close();
}

void ServerLink::Send(const std::string& to, std::string bytes) {
  {
    const MutexLock lock(&mu_);
    addressees_.insert(to);
  }
  transport_->Send({name_, to, std::move(bytes)});
}

// The transport has checked `envelope.from` against the sender's certificate,
// but Deliver trusts the sender's name inside the payload. So the two names
// must match.
void ServerLink::Receive(const Receiver& receiver, const Envelope& envelope) {
  const std::string claimed = receiver.sender_of(envelope.payload);
  if (claimed == envelope.from) return receiver.deliver(envelope.payload);
  NoteBadMessage(absl::StrCat("it came from ", Quoted(envelope.from),
                              ", but names ", Quoted(claimed),
                              " as its sender; check what runs under the name ",
                              Quoted(envelope.from)));
}

void ServerLink::WatchLater() {
  executor_->PostAt(executor_->Now() + kProblemPoll,
                    gate_.WhileOpen(weak_from_this(), [this] { Watch(); }));
}

void ServerLink::Watch() {
  const TransportStatus status = transport_->Diagnose();
  std::vector<Problem> problems = FindOutages(status);
  if (!status.certificate_error.ok()) {
    problems.push_back({"certificate_unused",
                        absl::StrCat("the new certificate is not in use: ",
                                     status.certificate_error.message()),
                        "", kLinkGrace});
  }
  if (IsLoopBlocked()) {
    problems.push_back(
        {"callback_blocked",
         "a callback has not returned, so this node serves nothing; a "
         "callback must not block, and must not wait for a future",
         "", kLinkGrace - kProblemPoll});
  }
  NoteDropped(status);
  {
    const MutexLock lock(&log_mu_);
    log_.Update(executor_->Now(), problems);
  }
  WatchLater();
}

std::set<std::string> ServerLink::TakeAddressees() {
  const MutexLock lock(&mu_);
  return std::exchange(addressees_, {});
}

absl::Status ServerLink::CheckReach(const std::string& node,
                                    const TransportStatus& status) const {
  absl::Status error;
  for (const TransportStatus::Link& link : status.links) {
    if (link.role != node) continue;
    if (link.connected) return absl::OkStatus();
    error = absl::UnavailableError(
        absl::StrCat("at ", link.address, ": ",
                     link.error.ok() ? "no answer yet" : link.error.message()));
  }
  const std::vector<std::string>& local = status.local_roles;
  if (std::find(local.begin(), local.end(), node) != local.end())
    return absl::OkStatus();
  error.Update(absl::NotFoundError(
      "without an address; add it to net.peers or net.address_of"));
  return error;
}

std::vector<Problem> ServerLink::FindOutages(const TransportStatus& status) {
  const MonotonicTime now = executor_->Now();
  for (const std::string& node : TakeAddressees())
    outages_.try_emplace(node, Outage{now, now}).first->second.last = now;
  std::vector<Problem> problems;
  for (auto at = outages_.begin(); at != outages_.end();) {
    const auto& [node, outage] = *at;
    const absl::Status reach = CheckReach(node, status);
    const bool is_over = reach.ok() || now - outage.last > kNoLongerNeeded;
    if (!is_over && outage.last - outage.first >= kLinkGrace) {
      problems.push_back({"node_unreachable",
                          absl::StrCat("cannot reach node ", Quoted(node), " ",
                                       reach.message()),
                          node});
    }
    at = is_over ? outages_.erase(at) : std::next(at);
  }
  return problems;
}

bool ServerLink::IsLoopBlocked() {
  const uint64_t poll = loop_->RunningPoll();
  return std::exchange(last_poll_, poll) == poll && poll != 0;
}

void ServerLink::NoteDropped(const TransportStatus& status) {
  const auto has_risen = [&](const char* cause) {
    const uint64_t count = status.dropped.at(cause);
    return std::exchange(dropped_[cause], count) < count;
  };
  if (has_risen("forged")) {
    NoteBadMessage(
        "its sender's certificate lacks the sender's name; check the "
        "certificates, and that all nodes have the same certificate_name");
  }
  if (has_risen("too_large")) {
    NoteBadMessage(
        "it exceeds envelope_size_max; give all nodes the same "
        "envelope_size_max and max_work_bytes");
  }
}

void ServerLink::NoteBadMessage(const std::string& why) {
  const MutexLock lock(&log_mu_);
  log_.Note(executor_->Now(), LogEvent::Level::kWarning, "bad_message",
            "a message was dropped: " + why);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
