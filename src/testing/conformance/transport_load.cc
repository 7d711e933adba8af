// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/transport_load.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "src/testing/conformance/steady_time.h"
#include "src/testing/conformance/trial.h"
#include "src/testing/conformance/trial_record.h"
#include "trivet/host/transport.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"
#include "trivet/testing/conformance/transport_suite.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::Finding;
using testing::TransportSubject;

constexpr char kDeadRole[] = "nobody";

// A Send to a dead peer may block only until a timeout of its socket. It takes
// several slow calls to show that, because a stalled machine can cause one.
constexpr absl::Duration kSlowSend = absl::Milliseconds(300);
constexpr size_t kSlowSendsMax = 3;

// Sends numbered payloads, which the receiver checks without storing them.
class TransportLoad {
 public:
  explicit TransportLoad(TransportSubject* subject)
      : subject_(subject), trial_(subject->pace()) {
    subject->Serve(
        "b", [state = state_, pace = trial_.pace()](const Envelope& got) {
          ++state->received;
          size_t number = 0;
          if (!absl::SimpleAtoi(got.payload.substr(0, got.payload.find(':')),
                                &number) ||
              got.payload != Payload(number)) {
            pace.Update([&] { state->has_damage = true; });
          } else if (number == state->awaited) {
            pace.Update([&] { state->arrived = number; });
          }
        });
  }

  // Sends `count` envelopes from each thread. Waits for the threads for as long
  // as their calls of Send keep returning.
  void Flood(const std::string& role, size_t threads, size_t count,
             size_t padding = 0) {
    const auto send = [state = state_, pace = trial_.pace(),
                       record = trial_.record(),
                       transport = subject_->transport(), role, count,
                       padding] {
      pace.Await([&] { return state->senders > 0; });
      for (size_t i = 0; i < count && state->slow_sends < kSlowSendsMax; ++i) {
        Envelope envelope = {
            "a", role, Payload(++state->sent) + std::string(padding, 'p')};
        const absl::Duration start = SteadyTime();
        record->Guard([&] { transport->Send(std::move(envelope)); });
        if (role == kDeadRole && SteadyTime() - start > kSlowSend)
          ++state->slow_sends;
      }
      pace.Update([&] { --state->senders; });
    };
    if (trial_.pace().is_virtual()) {
      state_->senders = 1;
      send();
      return;
    }
    std::vector<std::thread> senders(threads);
    for (std::thread& sender : senders) sender = std::thread(send);
    trial_.pace().Update([&] { state_->senders = threads; });
    for (size_t sent = state_->sent; !is_stuck_ && !trial_.pace().Await([&] {
           return state_->senders == 0;
         });
         sent = state_->sent) {
      is_stuck_ = sent == state_->sent;
    }
    trial_.Expect(
        !is_stuck_ && state_->slow_sends < kSlowSendsMax,
        "Send blocked; drop an envelope that does not fit into the queue");
    for (std::thread& sender : senders)
      is_stuck_ ? sender.detach() : sender.join();
  }

  // Resends a new envelope until it arrives, since a full queue may drop it.
  // The time in which a slow transport works off its queue does not count.
  void ExpectDelivery(const std::string& failure) {
    if (!trial_.ok()) return;
    const testing::Pace& pace = trial_.pace();
    const size_t number = state_->awaited = ++state_->sent;
    constexpr absl::Duration kPause = absl::Milliseconds(50);
    bool arrived = false;
    for (absl::Duration waited; !arrived && waited < pace.patience();
         waited += kPause) {
      subject_->transport()->Send({"a", "b", Payload(number)});
      size_t before = 0;
      do {
        before = state_->received;
        arrived = pace.AwaitFor(kPause, [&] {
          return state_->arrived == number || state_->has_damage;
        });
      } while (!arrived && before != state_->received);
    }
    if (!arrived) {
      NoteWhyNotDelivered(*subject_->transport(), {"a", "b", Payload(number)},
                          *trial_.record());
    }
    is_stuck_ = !trial_.Expect(arrived, failure) && !pace.is_virtual();
    trial_.Expect(
        !state_->has_damage,
        "a payload was altered; check for a buffer that two envelopes share");
  }

  bool ok() const { return trial_.ok(); }
  Finding Result() const {
    Finding finding = trial_.Result();
    finding.is_stuck = is_stuck_;
    return finding;
  }

 private:
  struct State {
    std::atomic<size_t> sent = 0;
    std::atomic<size_t> slow_sends = 0;
    std::atomic<size_t> received = 0;
    std::atomic<size_t> awaited = 0;
    std::atomic<bool> has_damage = false;
    size_t arrived = 0;  // These two are guarded by the Pace.
    size_t senders = 0;
  };

  // Consecutive payloads differ in their length and in each byte of the fill.
  static std::string Payload(size_t number) {
    return std::to_string(number) + ":" +
           std::string(number * 37 % 101, static_cast<char>('a' + number % 26));
  }

  TransportSubject* const subject_;
  Trial trial_;
  const std::shared_ptr<State> state_ = std::make_shared<State>();
  bool is_stuck_ = false;
};

}  // namespace

void NoteWhyNotDelivered(const Transport& transport, const Envelope& envelope,
                         TrialRecord& record) {
  record.Note("CheckRoute", transport.CheckRoute(envelope.from, envelope.to,
                                                 envelope.payload.size()));
  for (const TransportStatus::Link& link : transport.Diagnose().links) {
    if (link.role == envelope.to) record.Note("the link", link.error);
  }
}

Finding NeverMixesEnvelopes(TransportSubject& subject) {
  TransportLoad load(&subject);
  for (int round = 0; round < 10 && load.ok(); ++round) {
    load.Flood("b", /*threads=*/1, /*count=*/100);
    load.ExpectDelivery("no envelope arrived after a burst");
  }
  return load.Result();
}

// A data race shows only by chance, so this runs many rounds.
Finding ConcurrentSendsStayIntact(TransportSubject& subject) {
  if (subject.pace().is_virtual()) return NeedsRealTime();
  TransportLoad load(&subject);
  const absl::Duration end = SteadyTime() + absl::Seconds(2);
  int rounds = 0;
  do {
    load.Flood("b", /*threads=*/8, /*count=*/250);
    load.ExpectDelivery(
        "no envelope arrived after several threads had called Send at once");
  } while (load.ok() && ++rounds < 100 && SteadyTime() < end);
  return load.Result();
}

// Sends more than ZeroMQ's queue of 1000 messages, or a socket's buffers, can
// hold. The test is useful even without RouteToUnresponsivePeer, because an
// unknown role may be routed to a dead address.
Finding ADeadPeerDelaysNoOther(TransportSubject& subject) {
  TransportLoad load(&subject);
  const bool has_peer = subject.RouteToUnresponsivePeer(kDeadRole);
  load.Flood(kDeadRole, /*threads=*/1, /*count=*/4000,
             has_peer ? std::min<size_t>(4096, subject.payload_max() / 2) : 0);
  load.ExpectDelivery(
      "envelopes for a dead peer hold up those for a live one; drop an "
      "envelope that does not fit into its peer's queue");
  if (load.ok() && !has_peer) return NeedsHook("RouteToUnresponsivePeer()");
  return load.Result();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
