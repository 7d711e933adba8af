// SPDX-License-Identifier: Apache-2.0

#include "src/txn/mailer.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/call_watch.h"
#include "src/internal/quoted.h"
#include "src/txn/codec.h"
#include "src/txn/peer_table.h"
#include "src/txn/shared_peers.h"
#include "src/txn/vote_reason.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"
#include "trivet/txn/transaction.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_message.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Returns the no vote that stands in for a request that is too large to send.
// The coordinator checked the size of the work before it began the transaction,
// so the usual cause is the list of unacknowledged commits. That counts as
// overload, because the list gets shorter if fewer requests run at once.
Vote NoForUnsent(const PrepareRequest& request, const absl::Status& too_large) {
  Vote no(Vote::kNo, std::string(too_large.message()));
  if (!request.after.empty()) {
    no.obstacle = Vote::kOverload;
    no.reason = absl::StrCat("the request must name ", request.after.size(),
                             " unacknowledged commits, and ", no.reason);
  }
  return no;
}

// Halving the reason finds a size that fits in a few steps, whatever the
// encoding adds to the reason.
std::string PayloadWithShorterReason(const VoteReply& reply, size_t limit,
                                     const SharedPeers& peers) {
  for (size_t size = std::min(limit, reply.vote.reason.size() / 2);;
       size /= 2) {
    VoteReply shorter = reply;
    shorter.vote.result.clear();
    CutReason(size, &shorter.vote.reason);
    std::string payload = PayloadOf(shorter, peers);
    if (payload.size() <= limit || size == 0) return payload;
  }
}

}  // namespace

std::string PayloadOf(const TxnMessage& message, const SharedPeers& peers) {
  std::string payload;
  peers.Read(
      [&](const PeerTable& table) { AppendFrame(message, table, &payload); });
  return payload;
}

Mailer::Sent Mailer::Send(MonotonicTime now,
                          const std::vector<Outgoing>& messages,
                          const SharedPeers& peers,
                          absl::FunctionRef<bool()> keep_sending) {
  Sent sent;
  if (!keep_sending()) return sent;
  Routes routes = FindRoutes(now, messages, peers);
  std::vector<Batch> batches = peers.Read(
      [&](const PeerTable& table) { return Pack(messages, &routes, table); });
  for (Batch& batch : batches) {
    if (!keep_sending()) break;
    if (batch.envelope.payload.size() > batch.limit.bytes &&
        !FitSingleMessage(peers, &batch, &sent))
      continue;
    if (batch.has_decision) WarnIfRefused(batch, &sent);
    const CallWatch::Scope timed(watch_, "Transport::Send");
    transport_->Send(std::move(batch.envelope));
    ++sent.envelopes;
  }
  return sent;
}

// This is not a part of Pack, because the transport must not be called while
// the mutex of `peers` is held.
Mailer::Routes Mailer::FindRoutes(MonotonicTime now,
                                  const std::vector<Outgoing>& messages,
                                  const SharedPeers& peers) {
  Routes routes;
  for (const Outgoing& outgoing : messages) {
    const auto [entry, is_new] = routes.try_emplace(outgoing.to);
    if (!is_new) continue;
    Route& route = entry->second;
    route.address = peers.Read([&](const PeerTable& table) {
      const std::string& name = table.Name(outgoing.to);
      return peers_ == Peers::kCoordinators ? std::string(AddressOf(name))
                                            : name;
    });
    route.limit = limits_.Of(route.address, now);
  }
  return routes;
}

std::vector<Mailer::Batch> Mailer::Pack(const std::vector<Outgoing>& messages,
                                        Routes* routes,
                                        const PeerTable& table) const {
  std::vector<Batch> batches;
  std::string frame;
  for (const Outgoing& outgoing : messages) {
    frame.clear();
    AppendFrame(outgoing.message, table, &frame);
    Route& route = routes->at(outgoing.to);
    const auto is_full = [&](const Batch& batch) {
      return batch.envelope.payload.size() + frame.size() > batch.limit.bytes;
    };
    if (!route.last_batch.has_value() || is_full(batches[*route.last_batch])) {
      route.last_batch = batches.size();
      batches.push_back({{from_, route.address, {}}, route.limit, &outgoing});
      if (batches.size() <= 2) {
        // Messages usually go to only a few peers, so the first batches are
        // likely to grow large.
        batches.back().envelope.payload.reserve(
            std::min(messages.size() * frame.size(), kEnvelopeBytesMax / 16));
      }
    }
    Batch& batch = batches[*route.last_batch];
    batch.envelope.payload += frame;
    if (std::holds_alternative<DecisionNotice>(outgoing.message))
      batch.has_decision = true;
  }
  return batches;
}

// Handles a batch that exceeds its limit, and therefore has only one message.
// Returns whether to send the batch.
bool Mailer::FitSingleMessage(const SharedPeers& peers, Batch* batch,
                              Sent* sent) const {
  if (batch->has_decision) return true;
  Envelope& envelope = batch->envelope;
  const absl::Status too_large =
      limits_.CheckSize(envelope.to, envelope.payload.size());
  if (too_large.ok()) return true;

  const TxnMessage& message = batch->first->message;
  if (const auto* const request = std::get_if<PrepareRequest>(&message)) {
    const VoteReply no = {request->txn, NoForUnsent(*request, too_large)};
    sent->no_votes.push_back({batch->first->to, no});
    return false;
  }
  const auto* const reply = std::get_if<VoteReply>(&message);
  if (reply != nullptr && reply->vote.kind == Vote::kNo) {
    envelope.payload =
        PayloadWithShorterReason(*reply, batch->limit.bytes, peers);
    return true;
  }
  const auto* const notice = std::get_if<HorizonNotice>(&message);
  const bool has_statement = notice != nullptr && notice->statement.has_value();
  if (has_statement) {
    envelope.payload =
        PayloadOf(HorizonNotice{notice->coordinator, notice->horizon}, peers);
  }
  sent->warnings.push_back(absl::StrCat(
      has_statement ? "until fewer transactions run at once, it cannot compare "
                      "its count of commits with "
                    : "its messages may not reach ",
      Quoted(envelope.to), ": ", too_large.message()));
  return true;
}

// A decision is sent in any case, because its participant keeps rows locked
// until the decision arrives.
void Mailer::WarnIfRefused(const Batch& batch, Sent* sent) const {
  const size_t size = batch.envelope.payload.size();
  if (!batch.limit.refuses_all && size <= batch.limit.bytes) return;
  const absl::Status refusal = limits_.Check(batch.envelope.to, size);
  if (refusal.ok()) return;
  sent->warnings.push_back(
      absl::StrCat("a decision may not reach ", Quoted(batch.envelope.to),
                   ", because the transport refuses its envelope of ", size,
                   " bytes: ", refusal.message()));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
