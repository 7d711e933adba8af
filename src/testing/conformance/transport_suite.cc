// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/conformance/transport_suite.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/testing/conformance/transport_load.h"
#include "src/testing/conformance/trial.h"
#include "trivet/host/transport.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {
namespace {

using internal::Trial;

// The received envelopes. Receivers share ownership because an envelope may
// arrive after the promise has returned.
struct Inbox {
  std::map<std::string, std::vector<Envelope>> by_role;
  std::thread::id sender;   // The thread that is currently inside Send.
  bool ran_inline = false;  // A receiver ran inside Send.

  size_t Count(const std::string& role, const std::string& payload) {
    const std::vector<Envelope>& got = by_role[role];
    return static_cast<size_t>(std::count_if(
        got.begin(), got.end(),
        [&](const Envelope& one) { return one.payload == payload; }));
  }
};

// Serves `roles` on a subject, sends envelopes and records their arrival.
class TransportHarness {
 public:
  TransportHarness(TransportSubject* subject,
                   const std::vector<std::string>& roles)
      : subject_(subject), trial_(subject->pace()) {
    for (const std::string& role : roles) {
      subject->Serve(role, [inbox = inbox_, pace = subject->pace(),
                            role](Envelope envelope) {
        pace.Update([&] {
          if (inbox->sender == std::this_thread::get_id()) {
            inbox->ran_inline = true;
          }
          inbox->by_role[role].push_back(std::move(envelope));
        });
      });
    }
  }

  void Send(Envelope envelope) {
    trial_.pace().Update([&] { inbox_->sender = std::this_thread::get_id(); });
    subject_->transport()->Send(std::move(envelope));
    trial_.pace().Update([&] { inbox_->sender = std::thread::id(); });
  }

  // Resends `envelope` until it reaches its role.
  void Deliver(const Envelope& envelope) {
    constexpr int kAttempts = 20;
    for (int i = 0; i < kAttempts && trial_.ok(); ++i) {
      Send(envelope);
      if (trial_.pace().AwaitFor(trial_.pace().patience() / kAttempts, [&] {
            return inbox_->Count(envelope.to, envelope.payload) > 0;
          })) {
        return;
      }
    }
    if (!trial_.ok()) return;
    internal::NoteWhyNotDelivered(*subject_->transport(), envelope,
                                  *trial_.record());
    trial_.Expect(false, "an envelope to '" + envelope.to + "' of " +
                             std::to_string(envelope.payload.size()) +
                             " bytes never arrived");
  }

  // Calls `visit` on the inbox with the mutex held.
  template <typename F>
  void WithInbox(F visit) {
    trial_.pace().Update([&] { visit(*inbox_); });
  }

  Trial& trial() { return trial_; }

 private:
  TransportSubject* const subject_;
  Trial trial_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
};

Finding CarriesToTheRole(TransportSubject& subject) {
  TransportHarness harness(&subject, {"b"});
  for (const char* const payload : {"1", "2", "3"}) {
    harness.Deliver({"a", "b", payload});
  }
  return harness.trial().Result();
}

Finding CarriesManyAtOnce(TransportSubject& subject) {
  TransportHarness harness(&subject, {"b", "c"});
  for (int i = 0; i < 500; ++i) {
    harness.Send({"a", i % 2 == 0 ? "b" : "c", std::to_string(i)});
  }
  harness.Deliver({"a", "b", "the last"});
  harness.Deliver({"a", "c", "the last"});
  return harness.trial().Result();
}

Finding SendNeverRunsAReceiver(TransportSubject& subject) {
  TransportHarness harness(&subject, {"b"});
  for (int i = 0; i < 20; ++i) harness.Deliver({"a", "b", std::to_string(i)});
  harness.WithInbox([&](const Inbox& inbox) {
    harness.trial().Expect(!inbox.ran_inline, "a receiver ran inside Send");
  });
  return harness.trial().Result();
}

// The receiver blocks until the sender has finished.
Finding SendDoesNotWaitForAReceiver(TransportSubject& subject) {
  if (subject.pace().is_virtual()) {
    return internal::NeedsRealTime();
  }
  Trial trial(subject.pace());
  struct State {
    bool all_sent = false;
    bool released = false;
    bool received = false;
  };
  const auto state = std::make_shared<State>();
  subject.Serve("b", [state, pace = subject.pace()](const Envelope&) {
    pace.Await([&] { return state->all_sent || state->released; });
    pace.Update([&] { state->received = true; });
  });
  Transport* const transport = subject.transport();
  std::thread sender([&, pace = subject.pace()] {
    trial.record()->Guard([&] {
      for (int i = 0; i < 200; ++i) transport->Send({"a", "b", "1"});
    });
    pace.Update([&] { state->all_sent = true; });
  });
  trial.Await([&] { return state->all_sent; }, "Send waited for a receiver");
  trial.pace().Update([&] { state->released = true; });
  sender.join();
  // The transport may have dropped them all, for example while it connected.
  const auto has_arrived = [&] {
    transport->Send({"a", "b", "1"});
    return trial.pace().AwaitFor(absl::Milliseconds(100),
                                 [&] { return state->received; });
  };
  if (trial.ok() && !trial.Retry(has_arrived)) {
    internal::NoteWhyNotDelivered(*transport, {"a", "b", "1"}, *trial.record());
    trial.Expect(false, "nothing was received");
  }
  return trial.Result();
}

Finding SendToNobodyIsHarmless(TransportSubject& subject) {
  TransportHarness harness(&subject, {"b"});
  harness.Send({"a", "nobody", "1"});
  harness.Send({"nobody", "no one", ""});
  harness.Send({"a", "b2", "1"});
  harness.Deliver({"a", "b", "2"});
  harness.WithInbox([&](Inbox& inbox) {
    harness.trial().Expect(
        inbox.Count("b", "1") == 0,
        "an envelope to an unknown role was delivered to 'b'");
  });
  return harness.trial().Result();
}

Finding NeverAltersAnEnvelope(TransportSubject& subject) {
  TransportHarness harness(&subject, {"b"});
  const std::string all_bytes = internal::VariedBytes(256);
  const std::vector<std::string> payloads = {
      "", std::string(1, '\0'), "\r\n", all_bytes,
      internal::VariedBytes(subject.payload_max())};
  for (const std::string& payload : payloads) {
    harness.Deliver({"a", "b", payload});
    const absl::Status route =
        subject.transport()->CheckRoute("a", "b", payload.size());
    harness.trial().Expect(
        route.ok(), "CheckRoute refused an envelope that Send delivers: " +
                        route.ToString());
  }
  harness.WithInbox([&](Inbox& inbox) {
    for (const Envelope& got : inbox.by_role["b"]) {
      harness.trial().Expect(std::find(payloads.begin(), payloads.end(),
                                       got.payload) != payloads.end(),
                             "a payload was altered");
      harness.trial().Expect(got.from == "a", "the sender's name was altered");
      harness.trial().Expect(got.to == "b", "the address was altered");
    }
  });
  harness.trial().Advise(
      subject.payload_max() >= Envelope::kPayloadBytesMax ||
          !subject.transport()
               ->CheckRoute("a", "b", Envelope::kPayloadBytesMax)
               .ok(),
      "refuse a payload above payload_max() in CheckRoute; otherwise a large "
      "transaction times out, and no error names the cause");
  return harness.trial().Result();
}

Finding CarriesTheLongestNames(TransportSubject& subject) {
  const std::string start(Envelope::kNameBytesMax - 1, 'n');
  const std::string from = start + "a";
  const std::vector<std::string> roles = {start + "b", start + "c"};
  TransportHarness harness(&subject, roles);
  const absl::Status route = subject.transport()->CheckRoute(from, roles[0], 1);
  if (!route.ok()) {
    return {Finding::kKept, "",
            "CheckRoute refuses the longest names, so keep your roles' names "
            "short: " +
                route.ToString()};
  }
  for (const std::string& role : roles)
    harness.Deliver({from, role, role.substr(start.size())});
  harness.WithInbox([&](const Inbox& inbox) {
    for (const auto& [role, envelopes] : inbox.by_role) {
      for (const Envelope& got : envelopes) {
        harness.trial().Expect(
            got.from == from && got.to == role && start + got.payload == role,
            "a name of Envelope::kNameBytesMax was altered");
      }
    }
  });
  return harness.trial().Result();
}

Finding NeverInventsAnEnvelope(TransportSubject& subject) {
  TransportHarness harness(&subject, {"b"});
  std::vector<std::string> sent;
  for (int i = 0; i < 100; ++i) {
    sent.push_back("payload " + std::to_string(i));
    harness.Deliver({"a", "b", sent.back()});
  }
  harness.trial().pace().Pass(absl::Milliseconds(5));
  harness.WithInbox([&](Inbox& inbox) {
    for (const Envelope& got : inbox.by_role["b"]) {
      harness.trial().Expect(
          std::find(sent.begin(), sent.end(), got.payload) != sent.end(),
          "a received envelope was never sent");
    }
  });
  return harness.trial().Result();
}

Finding NeverDeliversToAnotherRole(TransportSubject& subject) {
  const std::vector<std::string> roles = {"b", "b2", "bb", "B", "shop/b"};
  TransportHarness harness(&subject, roles);
  for (int i = 0; i < 10; ++i) {
    for (const std::string& role : roles) {
      harness.Deliver({"a", role, "to " + role + " " + std::to_string(i)});
    }
  }
  harness.WithInbox([&](const Inbox& inbox) {
    for (const auto& [role, envelopes] : inbox.by_role) {
      for (const Envelope& got : envelopes) {
        const bool is_ours = got.payload.substr(0, 3) == "to ";
        harness.trial().Expect(
            !is_ours ||
                got.payload.substr(0, role.size() + 4) == "to " + role + " ",
            "'" + role + "' received another role's payload '" + got.payload +
                "'");
      }
    }
  });
  return harness.trial().Result();
}

Finding NeverDeliversOnceTold(TransportSubject& subject) {
  TransportHarness harness(&subject, {"b"});
  harness.Deliver({"a", "b", "1"});
  for (int i = 0; i < 100; ++i) harness.Send({"a", "b", "under way"});
  if (!subject.StopServing("b")) {
    return harness.trial().BrokenOr(internal::NeedsHook("StopServing()"));
  }
  size_t before = 0;
  harness.WithInbox([&](Inbox& inbox) { before = inbox.by_role["b"].size(); });
  for (int i = 0; i < 100; ++i) harness.Send({"a", "b", "too late"});
  harness.trial().pace().Pass(absl::Milliseconds(20));
  harness.WithInbox([&](Inbox& inbox) {
    harness.trial().Expect(inbox.by_role["b"].size() == before,
                           "a role received an envelope after StopServing()");
  });
  return harness.trial().Result();
}

Finding SendMayBeCalledInsideAReceiver(TransportSubject& subject) {
  Trial trial(subject.pace());
  const auto arrived = std::make_shared<bool>(false);
  // Set before the first envelope is sent, but after the role is served.
  const auto transport = std::make_shared<Transport*>(nullptr);
  subject.Serve("b", [=, pace = subject.pace()](const Envelope& got) {
    if (got.payload == "first") return (*transport)->Send({"b", "b", "second"});
    pace.Update([&] { *arrived = true; });
  });
  *transport = subject.transport();
  const auto send_until_arrival = [=, pace = trial.pace(),
                                   record = trial.record()] {
    constexpr int kAttempts = 20;
    const absl::Duration pause = pace.patience() / kAttempts;
    for (int i = 0; i < kAttempts; ++i) {
      (*transport)->Send({"a", "b", "first"});
      if (pace.AwaitFor(pause, [&] { return *arrived; })) return;
      internal::NoteWhyNotDelivered(**transport, {"a", "b", "first"}, *record);
    }
  };
  trial.AwaitNestedCalls(
      send_until_arrival, [&] { return *arrived; },
      "an envelope sent inside a receiver never arrived");
  return trial.Result();
}

Finding SendMayBeCalledFromAnyThread(TransportSubject& subject) {
  if (subject.pace().is_virtual()) {
    return internal::NeedsRealTime();
  }
  TransportHarness harness(&subject, {"b"});
  harness.Deliver({"a", "b", "ready"});
  Transport* const transport = subject.transport();  // Only on this thread.
  std::vector<std::thread> threads;
  threads.reserve(4);
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&, name = "thread " + std::to_string(t)] {
      harness.trial().record()->Guard([&] {
        for (int i = 0; i < 100; ++i) transport->Send({name, "b", name});
      });
    });
  }
  for (std::thread& thread : threads) thread.join();
  // Most transports keep a sender's order, so these arrive after all others.
  for (int t = 0; t < 4; ++t) {
    const std::string name = "thread " + std::to_string(t);
    harness.Deliver({name, "b", name + " is done"});
  }
  harness.WithInbox([&](Inbox& inbox) {
    for (const Envelope& got : inbox.by_role["b"]) {
      harness.trial().Expect(got.payload == "ready" ||
                                 got.payload == got.from ||
                                 got.payload == got.from + " is done",
                             "two threads' envelopes were mixed");
    }
  });
  return harness.trial().Result();
}

}  // namespace

const std::vector<Promise<TransportSubject>>& TransportSuite::Promises() {
  static const auto* const promises =
      new std::vector<Promise<TransportSubject>>{
          {"CarriesToTheRole", CarriesToTheRole},
          {"CarriesManyAtOnce", CarriesManyAtOnce},
          {"SendNeverRunsAReceiver", SendNeverRunsAReceiver},
          {"SendDoesNotWaitForAReceiver", SendDoesNotWaitForAReceiver},
          {"SendToNobodyIsHarmless", SendToNobodyIsHarmless},
          {"NeverAltersAnEnvelope", NeverAltersAnEnvelope},
          {"NeverInventsAnEnvelope", NeverInventsAnEnvelope},
          {"NeverDeliversToAnotherRole", NeverDeliversToAnotherRole},
          {"NeverDeliversOnceTold", NeverDeliversOnceTold},
          {"SendMayBeCalledInsideAReceiver", SendMayBeCalledInsideAReceiver},
          {"SendMayBeCalledFromAnyThread", SendMayBeCalledFromAnyThread},
          {"NeverMixesEnvelopes", internal::NeverMixesEnvelopes},
          {"ConcurrentSendsStayIntact", internal::ConcurrentSendsStayIntact},
          {"ADeadPeerDelaysNoOther", internal::ADeadPeerDelaysNoOther},
          {"CarriesTheLongestNames", CarriesTheLongestNames},
      };
  return *promises;
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
