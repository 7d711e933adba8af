// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/conformance/shard_host_suite.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/shards/table/shard_table.h"
#include "src/testing/conformance/shard_hosts.h"
#include "src/testing/conformance/store_hold.h"
#include "trivet/parts/shards/shard_host.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {
namespace {

using internal::ShardHosts;
using Deliver = std::function<void()>;

Finding Lacks(const char* method) {
  return Finding::NotChecked(std::string("the subject does not implement ") +
                             method);
}

Finding OpenKeepsTheData(ShardHostSubject& subject) {
  ShardHosts pair(&subject);
  for (const char* const id : {"a", "b"}) pair.Put(id, "k", 1);
  pair.OpenAll();
  for (const char* const id : {"a", "b"})
    pair.Expect(id, "k", 1, "Open lost data");
  return pair.trial.Result();
}

Finding SendReplaces(ShardHostSubject& subject) {
  ShardHosts pair(&subject);
  pair.Put(pair.leader(), "k", 1);
  pair.Put(pair.follower(), "k", 2);
  pair.Put(pair.follower(), "extra", 3);
  pair.SendAll();
  pair.Expect(pair.follower(), "k", 1, "the receiver lacks the sender's value");
  pair.Expect(pair.follower(), "extra", 0,
              "the receiver kept a key that the sender lacks");
  pair.Expect(pair.leader(), "k", 1, "the sender lost its data before Drop");
  return pair.trial.Result();
}

Finding SendOfNothingClears(ShardHostSubject& subject) {
  ShardHosts pair(&subject);
  pair.Put(pair.follower(), "k", 1);
  pair.SendAll();
  pair.Expect(pair.follower(), "k", 0,
              "an empty shard did not replace old data");
  return pair.trial.Result();
}

template <uint64_t ShardStamp::*Field>
Finding LowerStampIsRefused(ShardHostSubject& subject) {
  ShardHosts pair(&subject);
  ShardStamp stale = pair.NextStamp();
  pair.SendAll();
  pair.Put(pair.follower(), "k", 2);
  pair.Put(pair.leader(), "k", 1);
  if (Field == &ShardStamp::epoch) stale = pair.NextStamp();
  --(stale.*Field);
  pair.trial.Expect(
      !pair.SendAllWith(stale),
      "Send with a stale stamp succeeded; call Admit and return its error");
  pair.Expect(pair.follower(), "k", 2, "a refused Send changed data");
  return pair.trial.Result();
}

Finding DropDeletesAndMayRepeat(ShardHostSubject& subject) {
  ShardHosts pair(&subject);
  for (const char* const id : {"a", "b"}) pair.Put(id, "k", 1);
  pair.DropOn(pair.follower());
  pair.Expect(pair.follower(), "k", 0, "Drop left data");
  pair.DropOn(pair.follower());
  pair.SendAll();
  pair.Expect(pair.follower(), "k", 1, "a dropped shard could not return");
  return pair.trial.Result();
}

Finding FirstPieceStartsAnew(ShardHostSubject& subject) {  // S21
  ShardHosts pair(&subject);
  pair.Put(pair.leader(), "old", 1);
  pair.SendPieces(/*first=*/true);
  pair.DropOn(pair.leader());
  for (const char* const key : {"k", "l", "m"}) pair.Put(pair.leader(), key, 1);
  pair.SendAll();
  pair.Expect(pair.follower(), "old", 0,
              "the receiver kept a piece from before `first`");
  pair.Put(pair.leader(), "k", 2);
  pair.SendPieces(/*first=*/true);
  pair.DropOn(pair.follower());
  pair.SendAll();
  pair.Expect(pair.follower(), "k", 2, "`first` did not send every key again");
  // The copies are now equal, so a host may skip the transfer. After a write,
  // its Send must send that write or fail.
  pair.SendPieces(/*first=*/true);
  pair.Put(pair.leader(), "k", 3);
  if (!pair.CallSend(pair.NextStamp())) pair.SendAll();
  pair.Expect(pair.follower(), "k", 3,
              "Send skipped a write that came after the last SendAhead");
  return pair.trial.Result();
}

Finding LatePieceIsRefused(ShardHostSubject& subject) {  // S19
  ShardHosts pair(&subject);
  if (!pair.has_wire()) return pair.trial.BrokenOr(Lacks("SetWire"));
  const auto requests = std::make_shared<std::vector<Deliver>>();
  pair.Tap([requests, pace = subject.pace()](const std::string&,
                                             const Deliver& deliver) {
    pace.Update([&] { requests->push_back(deliver); });
    deliver();
    return true;
  });
  pair.Put(pair.leader(), "k", 1);
  pair.SendPieces(/*first=*/true);
  pair.Tap(nullptr);
  if (!pair.trial.ok()) return pair.trial.Result();
  pair.Put(pair.leader(), "k", 2);
  pair.SendPieces(/*first=*/false);
  for (const Deliver& late : *requests) late();
  pair.SendRest();
  for (const Deliver& late : *requests) late();
  pair.Expect(
      pair.follower(), "k", 2,
      "a late piece replaced newer data; pass each piece's own stamp to Admit");
  return pair.trial.Result();
}

Finding WriteDuringAPieceIsSent(ShardHostSubject& subject) {  // S20
  ShardHosts pair(&subject);
  if (!pair.has_wire()) return pair.trial.BrokenOr(Lacks("SetWire"));
  pair.Put(pair.leader(), "k", 1);
  const auto write_and_deliver = [&subject, leader = pair.leader()](
                                     const std::string&,
                                     const Deliver& deliver) {
    subject.Put(leader, "k", subject.Get(leader, "k") + 1);
    deliver();
    return true;
  };
  // A write during a later piece would mark the key again, and hide the loss.
  for (int pieces = 1; pieces <= 3; ++pieces) {
    pair.Tap(write_and_deliver);
    for (int i = 0; i < pieces; ++i) pair.SendPiece(/*first=*/i == 0);
    pair.Tap(nullptr);
    pair.SendPieces(/*first=*/false);
    pair.SendRest();
    pair.Expect(
        pair.follower(), "k", pair.Get(pair.leader(), "k"),
        "a write during a piece was lost; unmark a key when it is read");
  }
  return pair.trial.Result();
}

// Runs `check` on three hosts that have one write.
template <void (*Check)(ShardHostSubject&, ShardHosts&)>
Finding WithThreeCopies(ShardHostSubject& subject) {
  ShardHosts trio(&subject, {/*replicas=*/3});
  if (!trio.trial.ok()) return trio.trial.Result();
  if (!trio.has_wire()) return Lacks("SetWire");
  const absl::Status written = trio.Write("k", 1);
  if (absl::IsUnimplemented(written)) return Lacks("Write");
  if (trio.trial.Expect(written.ok(), "Write failed")) Check(subject, trio);
  return trio.trial.Result();
}

void InterruptWrites(ShardHostSubject& subject, ShardHosts& trio) {  // S22
  for (size_t cut = 0; cut < 2; ++cut) {
    trio.Tap([lost = trio.follower(cut), pace = subject.pace(),
              count = std::make_shared<int>()](const std::string& to,
                                               const Deliver& deliver) {
      bool is_lost = false;
      pace.Update([&] { is_lost = to == lost && ++*count <= 3; });
      if (!is_lost) deliver();
      return !is_lost;
    });
    // The write may fail, or may succeed through retries.
    const uint64_t old = trio.Get(trio.leader(), "k");
    if (trio.Write("k", 2 + cut).ok()) {
      trio.Expect(trio.follower(cut), "k", 2 + cut,
                  "a write was acknowledged before every copy had it");
    } else {
      trio.Expect(trio.leader(), "k", old,
                  "the leader has a failed write; write its copy last");
      trio.trial.Expect(trio.WasNoted(trio.follower(cut)),
                        "the failed write was not passed to NoteWrite");
    }
    trio.Tap(nullptr);
    trio.trial.Expect(trio.Write("next", 2 + cut).ok(),
                      "the write after an interrupted one failed");
    for (const std::string& id : trio.ids()) {
      trio.Expect(id, "next", 2 + cut, "a copy lacks an acknowledged write");
      trio.Expect(
          id, "k", trio.Get(trio.leader(), "k"),
          "the copies differ; finish an interrupted write before the next");
    }
  }
}

void OpenUnequalCopies(ShardHostSubject&, ShardHosts& trio) {  // S23
  uint64_t value = 1;
  const auto open = [&](const char* failure) {
    trio.OpenAll();
    for (const std::string& id : trio.ids())
      trio.Expect(id, "k", value, failure);
  };
  for (const std::string& ahead : trio.ids()) {
    trio.Put(ahead, "k", ++value);
    open("Open did not give every copy a write that one of them had");
  }
  for (const std::string& behind : trio.ids()) {
    for (const char* const key : {"missed", "k"}) {
      ++value;
      for (const std::string& id : trio.ids()) {
        if (id != behind) trio.Put(id, key, value);
      }
    }
    open("Open did not mend a copy that lacked two writes, as a backup does");
    trio.Expect(behind, "missed", value - 1,
                "Open sent only the last write to a copy that lacked two");
  }
}

// A double or an integer of 32 bits cannot tell these stamps apart.
Finding TheLargestStampsStayApart(ShardHostSubject& subject) {
  constexpr uint64_t kLarge = INT64_MAX - UINT32_MAX;
  ShardHosts pair(&subject, {/*replicas=*/2, /*first_version=*/kLarge});
  pair.Put(pair.leader(), "k", 1);
  pair.trial.Expect(pair.SendAllWith(pair.NextStamp()),
                    "Send failed with a large epoch; send all 64 bits");
  ShardStamp stamp = pair.NextStamp();
  stamp.order = kLarge;
  pair.Put(pair.leader(), "k", 2);
  pair.trial.Expect(pair.SendAllWith(stamp),
                    "Send failed with a large order; send all 64 bits");
  --stamp.order;
  pair.Put(pair.leader(), "k", 3);
  pair.SendAllWith(stamp);
  pair.Expect(pair.follower(), "k", 2,
              "a large stale order was admitted; send all 64 bits");
  return pair.trial.Result();
}

Finding TheLongestNodeIdsStayApart(ShardHostSubject& subject) {
  if (!subject.AcceptsAnyNodeIdAndShard())
    return Lacks("AcceptsAnyNodeIdAndShard");
  ShardHosts::Setup setup;
  setup.id_prefix.assign(internal::kMemberIdSizeMax - 1, 'n');
  ShardHosts pair(&subject, setup);
  pair.Put(pair.leader(), "k", 1);
  pair.SendAll();
  pair.Expect(pair.follower(), "k", 1,
              "Send did not reach a node whose id has 255 bytes");
  return pair.trial.Result();
}

// The nodes have only shard 0, so they admit no data of these shards. A host
// that drops the high bits of a shard's number changes shard 0 instead.
Finding TheHighestShardsStayApart(ShardHostSubject& subject) {
  if (!subject.AcceptsAnyNodeIdAndShard())
    return Lacks("AcceptsAnyNodeIdAndShard");
  ShardHosts pair(&subject);
  pair.Put(pair.leader(), "k", 1);
  pair.Put(pair.follower(), "k", 2);
  for (const ShardId shard :
       {internal::kShardsMax / 2, internal::kShardsMax - 1}) {
    ShardStamp stamp = pair.NextStamp();
    stamp.shard = shard;
    pair.SendAllWith(stamp);
    pair.DropOn(pair.follower(), shard);
    pair.Expect(pair.follower(), "k", 2,
                "Send or Drop of a high shard changed the data of shard 0");
  }
  return pair.trial.Result();
}

// Calls for one shard never overlap, so the store is held up separately for
// each call.
Finding ShardCallsDoNotWait(ShardHostSubject& subject) {
  ShardHosts pair(&subject);
  ShardHost& host = pair.host(pair.leader());
  const std::string& to = pair.follower();
  return TryWhileHeldUp(subject, pair.trial, [&](internal::StoreHold& hold) {
    const auto try_call = [&](const char* method, const auto& call) {
      pair.Put(pair.leader(), "k", pair.Get(pair.leader(), "k") + 1);
      const ShardStamp stamp = pair.NextStamp();
      if (hold.has_blocked() || !hold.Begin()) return;
      hold.Call(method, [&] { call(stamp); });
      hold.End();
    };
    try_call("Open", [&](const ShardStamp& stamp) {
      host.Open(stamp, pair.ids(), hold.Done());
    });
    try_call("SendAhead", [&](const ShardStamp& stamp) {
      host.SendAhead(stamp, to, /*first=*/true, hold.Done());
    });
    try_call("Send", [&](const ShardStamp& stamp) {
      host.Send(stamp, to, hold.Done());
    });
    try_call("Tell", [&](const ShardStamp&) { host.Tell(to, 1); });
    try_call("Drop",
             [&](const ShardStamp&) { host.Drop(0, hold.WriteDone()); });
  });
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): overrides keep it.
bool ShardHostSubject::SetWire(Wire) { return false; }

absl::Status ShardHostSubject::Write(const std::string&, const std::string&,
                                     uint64_t) {
  return absl::UnimplementedError("the subject has no Write");
}

const std::vector<Promise<ShardHostSubject>>& ShardHostSuite::Promises() {
  static const auto* const promises =
      new std::vector<Promise<ShardHostSubject>>{
          {"OpenKeepsTheData", OpenKeepsTheData},
          {"SendReplaces", SendReplaces},
          {"SendOfNothingClears", SendOfNothingClears},
          {"LateOrderIsRefused", LowerStampIsRefused<&ShardStamp::order>},
          {"OtherEpochIsRefused", LowerStampIsRefused<&ShardStamp::epoch>},
          {"DropDeletesAndMayRepeat", DropDeletesAndMayRepeat},
          {"FirstPieceStartsAnew", FirstPieceStartsAnew},
          {"LatePieceIsRefused", LatePieceIsRefused},
          {"WriteDuringAPieceIsSent", WriteDuringAPieceIsSent},
          {"InterruptedWriteIsFinished", WithThreeCopies<InterruptWrites>},
          {"OpenSpreadsTheHighestWrite", WithThreeCopies<OpenUnequalCopies>},
          {"TheLargestStampsStayApart", TheLargestStampsStayApart},
          {"TheLongestIdsStayApart", TheLongestNodeIdsStayApart},
          {"TheHighestShardsStayApart", TheHighestShardsStayApart},
          {"CallsDoNotWaitForTheStore", ShardCallsDoNotWait},
      };
  return *promises;
}

}  // namespace testing

TRIVET_NAMESPACE_END
}  // namespace trivet
