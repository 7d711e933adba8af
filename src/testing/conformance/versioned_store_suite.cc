// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/conformance/versioned_store_suite.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/testing/conformance/steady_time.h"
#include "src/testing/conformance/store_hold.h"
#include "src/testing/conformance/trial.h"
#include "trivet/host/versioned_store.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {
namespace {

using internal::Trial;

template <typename T>
using Call = internal::TrialCall<absl::StatusOr<T>>;

// A client of the store. The Start methods return at once; the others wait.
class Client {
 public:
  explicit Client(VersionedStoreSubject* subject)
      : subject_(subject), trial_(subject->pace()) {}

  template <typename T>
  using Pending = std::shared_ptr<Call<T>>;

  Pending<VersionedValue> StartGet(const std::string& key) {
    auto call = std::make_shared<Call<VersionedValue>>();
    if (trial_.ok()) store().Get(key, trial_.CallbackOf(call, "Get"));
    return call;
  }
  Pending<uint64_t> StartSet(const std::string& key, uint64_t expected,
                             const std::string& value) {
    auto call = std::make_shared<Call<uint64_t>>();
    if (!trial_.ok()) return call;
    store().CompareAndSet(key, expected, value,
                          trial_.CallbackOf(call, "CompareAndSet"));
    return call;
  }

  template <typename T>
  absl::StatusOr<T> Wait(const Pending<T>& call) {
    return trial_.ResultOf(*call, {absl::DeadlineExceededError("no answer")});
  }

  // An error fails the trial.
  VersionedValue Get(const std::string& key) {
    const auto got = Wait(StartGet(key));
    trial_.Expect(got.ok(), "reading failed: " + got.status().ToString());
    return got.value_or(VersionedValue());
  }
  absl::StatusOr<uint64_t> Set(const std::string& key, uint64_t expected,
                               const std::string& value) {
    return Wait(StartSet(key, expected, value));
  }
  // Like Set, but an error fails the trial.
  uint64_t Write(const std::string& key, uint64_t expected,
                 const std::string& value) {
    const auto set = Set(key, expected, value);
    trial_.Expect(set.ok(), "writing at the version that was read failed: " +
                                set.status().ToString());
    return set.value_or(0);
  }
  void ExpectRefused(const absl::Status& status) {
    trial_.Expect(!status.ok(),
                  "a write with the wrong expected version succeeded");
    trial_.Expect(absl::IsAborted(status),
                  "a conflict is not kAborted: " + status.ToString());
    trial_.record()->Dismiss(status);
  }
  void ExpectHolds(const std::string& key, const std::string& value,
                   uint64_t version) {
    const VersionedValue held = Get(key);
    trial_.Expect(held.value == value, "Get did not return the latest value");
    trial_.Expect(held.version == version,
                  "Get did not return the latest version");
  }

  void UseRival(VersionedStore* rival) { rival_ = rival; }
  Trial& trial() { return trial_; }

 private:
  VersionedStore& store() {
    return rival_ != nullptr ? *rival_ : *subject_->store();
  }

  VersionedStoreSubject* const subject_;
  VersionedStore* rival_ = nullptr;
  Trial trial_;
};

Finding NeverWrittenIsVersionZeroAndEmpty(VersionedStoreSubject& subject) {
  Client client(&subject);
  client.ExpectHolds("a", "", 0);
  client.Write("b", 0, "x");
  client.ExpectHolds("a", "", 0);
  return client.trial().Result();
}

Finding AWriteIsReadByWhoeverAsksAfterIt(VersionedStoreSubject& subject) {
  Client client(&subject);
  uint64_t version = 0;
  for (int i = 0; i < 20; ++i) {
    const std::string value = i % 5 == 4 ? "" : "value " + std::to_string(i);
    version = client.Write("a", version, value);
    client.ExpectHolds("a", value, version);
  }
  return client.trial().Result();
}

// Issues concurrent writes that all expect the same version.
Finding ARaceHasOneWinner(VersionedStoreSubject& subject) {
  Client client(&subject);
  uint64_t version = 0;
  for (int round = 0; round < 10 && client.trial().ok(); ++round) {
    std::vector<Client::Pending<uint64_t>> writes;
    writes.reserve(10);
    for (int i = 0; i < 10; ++i) {
      writes.push_back(client.StartSet("a", version, std::to_string(i)));
    }
    std::optional<size_t> winner;
    for (size_t i = 0; i < writes.size(); ++i) {
      const auto written = client.Wait(writes[i]);
      if (!written.ok()) {
        client.ExpectRefused(written.status());
        continue;
      }
      client.trial().Expect(!winner.has_value(),
                            "two writes at one version succeeded");
      winner = i;
      version = *written;
    }
    client.trial().Expect(winner.has_value(), "no write succeeded");
    if (winner.has_value()) {
      client.ExpectHolds("a", std::to_string(*winner), version);
    }
  }
  return client.trial().Result();
}

// Reads race with a write. A read must return at least the version that was
// reported before the read started.
Finding ReadsNeverGoBack(VersionedStoreSubject& subject) {
  Client client(&subject);
  uint64_t version = 0;
  for (int i = 0; i < 50 && client.trial().ok(); ++i) {
    const auto write = client.StartSet("a", version, std::to_string(i));
    const auto early = client.StartGet("a");
    const auto written = client.Wait(write);
    const auto late = client.StartGet("a");
    const auto seen_early = client.Wait(early);
    const auto seen_late = client.Wait(late);
    if (!written.ok() || !seen_early.ok() || !seen_late.ok()) {
      client.trial().Expect(false, "a call without a conflict failed");
      break;
    }
    client.trial().Expect(
        seen_early->version >= version,
        "Get returned a version older than a completed write");
    client.trial().Expect(
        seen_late->version >= *written,
        "Get returned a version older than a completed write");
    version = *written;
  }
  return client.trial().Result();
}

Finding AnotherClientReadsWhatWasWritten(VersionedStoreSubject& subject) {
  VersionedStore* const rival = subject.rival();
  if (rival == nullptr) {
    return internal::NeedsHook("rival()");
  }
  Client client(&subject);
  uint64_t version = 0;
  for (int i = 0; i < 10; ++i) {
    client.UseRival(nullptr);
    version = client.Write("a", version, "mine");
    client.UseRival(rival);
    client.ExpectHolds("a", "mine", version);
    client.ExpectRefused(client.Set("a", version - 1, "x").status());
    version = client.Write("a", version, "theirs");
    client.UseRival(nullptr);
    client.ExpectHolds("a", "theirs", version);
  }
  return client.trial().Result();
}

Finding VersionsIncrease(VersionedStoreSubject& subject) {
  Client client(&subject);
  uint64_t version = 0;
  for (int i = 0; i < 100; ++i) {
    // The same value, an earlier one or an empty one must also increase the
    // version.
    const uint64_t next = client.Write("a", version, i % 4 < 2 ? "" : "x");
    client.trial().Expect(next > version, "a version did not increase");
    client.trial().Expect(next <= INT64_MAX, "a version is not below 2^63");
    version = next;
  }
  return client.trial().Result();
}

Finding VersionsIncreaseForEver(VersionedStoreSubject& subject) {
  Client client(&subject);
  uint64_t version = 0;
  for (int round = 0; round < 5; ++round) {
    for (int i = 0; i < 3; ++i) {
      const uint64_t next = client.Write("a", version, std::to_string(i));
      client.trial().Expect(next > version,
                            "a version was reused or decreased");
      version = next;
    }
    if (!client.trial().ok()) break;
    if (!subject.Restart()) return internal::NeedsHook("Restart()");
    client.ExpectHolds("a", "2", version);
  }
  return client.trial().Result();
}

Finding WritesAtTheExpectedVersionOnly(VersionedStoreSubject& subject) {
  Client client(&subject);
  client.ExpectRefused(client.Set("a", 1, "x").status());
  const uint64_t first = client.Write("a", 0, "one");
  const uint64_t second = client.Write("a", first, "two");
  for (const uint64_t other : {uint64_t{0}, first, second + 1,
                               second + (uint64_t{1} << 32), UINT64_MAX}) {
    client.ExpectRefused(client.Set("a", other, "x").status());
    // The write must fail even if its value equals the stored value, which
    // another client may have written.
    client.ExpectRefused(client.Set("a", other, "two").status());
  }
  client.Write("a", second, "three");
  return client.trial().Result();
}

Finding ARefusalWritesNothing(VersionedStoreSubject& subject) {
  Client client(&subject);
  const uint64_t first = client.Write("a", 0, "one");
  const uint64_t second = client.Write("a", first, "two");
  for (const uint64_t other : {uint64_t{0}, first, second + 1}) {
    client.Set("a", other, "x").status().IgnoreError();
    client.ExpectHolds("a", "two", second);
  }
  client.Set("b", 1, "x").status().IgnoreError();
  client.ExpectHolds("b", "", 0);
  return client.trial().Result();
}

Finding RegistersAreIndependent(VersionedStoreSubject& subject) {
  Client client(&subject);
  const uint64_t a = client.Write("a", client.Write("a", 0, "a"), "aa");
  const uint64_t b = client.Write("b", 0, "b");
  client.ExpectHolds("a", "aa", a);
  client.ExpectHolds("b", "b", b);
  return client.trial().Result();
}

Finding KeysAndValuesAreAnyBytes(VersionedStoreSubject& subject) {
  Client client(&subject);
  const std::string all_bytes = internal::VariedBytes(256);
  const std::vector<std::string> keys = {"a",
                                         "A",
                                         "a ",
                                         std::string(1, '\0'),
                                         std::string("a\0", 2),
                                         "a/b",
                                         "..",
                                         "a%2Fb",
                                         "\xff\xfe",
                                         "'; DROP TABLE registers; --",
                                         all_bytes,
                                         std::string(512, 'k'),
                                         std::string(511, 'k')};
  std::vector<uint64_t> versions;
  versions.reserve(keys.size());
  for (const std::string& key : keys) {
    versions.push_back(client.Write(key, 0, all_bytes + key));
  }
  for (size_t i = 0; i < keys.size(); ++i) {
    client.ExpectHolds(keys[i], all_bytes + keys[i], versions[i]);
  }
  return client.trial().Result();
}

Finding EveryCallIsAnsweredOnce(VersionedStoreSubject& subject) {
  Client client(&subject);
  std::vector<Client::Pending<VersionedValue>> reads;
  std::vector<Client::Pending<uint64_t>> writes;
  for (int i = 0; i < 20; ++i) {
    reads.push_back(client.StartGet("a"));
    writes.push_back(client.StartSet("a", 0, "x"));
  }
  for (const auto& read : reads) client.Wait(read).status().IgnoreError();
  for (const auto& write : writes) client.Wait(write).status().IgnoreError();
  // This deadlocks if the store holds a mutex while it calls `done`.
  const auto last = std::make_shared<Call<VersionedValue>>();
  VersionedStore* const store = subject.store();
  const auto call_again =
      [store, done = client.trial().CallbackOf(last)](const auto&) {
        store->CompareAndSet(
            "b", 0, "x", [store, done](const auto&) { store->Get("b", done); });
      };
  client.trial().AwaitNestedCalls([=] { store->Get("b", call_again); },
                                  [&] { return last->result.has_value(); },
                                  "a call inside `done` was never answered");
  client.trial().pace().Pass(absl::Milliseconds(5));
  client.trial().pace().Update([&] {
    const auto once = [](const auto& call) { return call->completions == 1; };
    client.trial().Expect(std::all_of(reads.begin(), reads.end(), once) &&
                              std::all_of(writes.begin(), writes.end(), once),
                          "a call was answered twice");
  });
  return client.trial().Result();
}

// Starts a write on each client. In real time each has a thread, because a
// store may do its work inside the call.
std::array<Client::Pending<uint64_t>, 2> StartRace(
    const Trial& trial, const std::array<VersionedStore*, 2>& stores,
    const std::string& key, uint64_t version) {
  std::array<Client::Pending<uint64_t>, 2> writes;
  const auto write = [&](size_t side) {
    writes[side] = std::make_shared<Call<uint64_t>>();
    trial.record()->Guard([&] {
      stores[side]->CompareAndSet(
          key, version, std::to_string(side),
          trial.CallbackOf(writes[side], "CompareAndSet"));
    });
  };
  if (trial.pace().is_virtual()) {
    write(0);
    write(1);
    return writes;
  }
  bool has_started = false;
  std::thread other([&] {
    trial.pace().Update([&] { has_started = true; });
    write(1);
  });
  trial.pace().Await([&] { return has_started; });
  write(0);
  other.join();
  return writes;
}

// One client may queue its own writes, which hides a comparison that is not
// atomic with the write.
Finding ARaceOfTwoClientsHasOneWinner(VersionedStoreSubject& subject) {
  VersionedStore* const rival = subject.rival();
  if (rival == nullptr) return internal::NeedsHook("rival()");
  Client client(&subject);
  Trial& trial = client.trial();
  const int rounds = trial.pace().is_virtual() ? 20 : 1000;
  const absl::Duration end = internal::SteadyTime() + absl::Seconds(1);
  for (int round = 0; round < rounds && trial.ok(); ++round) {
    if (round >= 20 && internal::SteadyTime() > end) break;
    // A store may create and replace a register by different statements.
    const std::string key = absl::StrCat("race", round / 2);
    const auto writes = StartRace(trial, {subject.store(), rival}, key,
                                  client.Get(key).version);
    const bool first_won = client.Wait(writes[0]).ok();
    const bool second_won = client.Wait(writes[1]).ok();
    trial.Expect(!first_won || !second_won,
                 "two clients both wrote at one version; compare and write in "
                 "one atomic step of the store");
  }
  return trial.Result();
}

// The reader never writes, so nothing refreshes a cache of its own.
Finding ReadsAreNotCached(VersionedStoreSubject& subject) {
  VersionedStore* const rival = subject.rival();
  if (rival == nullptr) return internal::NeedsHook("rival()");
  Client client(&subject);
  uint64_t version = client.Get("a").version;
  for (const char* const value : {"one", "two", "three"}) {
    client.UseRival(rival);
    version = client.Write("a", version, value);
    client.UseRival(nullptr);
    client.ExpectHolds("a", value, version);
  }
  return client.trial().Result();
}

Finding AWriteOutlivesAPowerCut(VersionedStoreSubject& subject) {
  Client client(&subject);
  uint64_t version = 0;
  for (const char* const value : {"one", "two", "three"}) {
    version = client.Write("a", version, value);
    if (!client.trial().ok()) break;
    if (!subject.RestartWithoutUnsyncedWrites())
      return internal::NeedsPowerCut();
    client.ExpectHolds("a", value, version);
  }
  return client.trial().Result();
}

// The second round notices an age that counts from the register's creation.
Finding AgeIsNeverTooLarge(VersionedStoreSubject& subject) {
  if (subject.pace().is_virtual()) return internal::NeedsRealTime();
  Client client(&subject);
  uint64_t version = 0;
  for (const int milliseconds : {200, 10}) {
    const absl::Duration start = internal::SteadyTime();
    version = client.Write("a", version, std::to_string(milliseconds));
    client.trial().pace().Pass(absl::Milliseconds(milliseconds));
    const absl::Duration age = client.Get("a").age;
    const absl::Duration most = internal::SteadyTime() - start;
    client.trial().Expect(
        age <= most * 1.1 + absl::Milliseconds(50),
        absl::StrCat("Get reported the age ", absl::FormatDuration(age),
                     " only ", absl::FormatDuration(most),
                     " after the write; check its unit, and subtract the "
                     "clock's rounding"));
  }
  return client.trial().Result();
}

Finding TheLongestKeysStayApart(VersionedStoreSubject& subject) {
  Client client(&subject);
  // CasLockBackend uses such a key for a long name that is not ASCII.
  std::string mine = "trivet/seen/";
  while (mine.size() < VersionedValue::kKeyBytesMax) mine += "%FF";
  std::string other = mine;
  other.back() = 'E';
  const absl::StatusOr<uint64_t> version = client.Set(mine, 0, "mine");
  client.trial().Expect(
      version.ok() && client.Set(other, 0, "other").ok(),
      "two keys of VersionedValue::kKeyBytesMax could not both be written; "
      "hash a key that is too long for the store, and never truncate it");
  client.ExpectHolds(mine, "mine", version.value_or(0));
  return client.trial().Result();
}

// A store may create and replace a register by different statements.
template <size_t Size>
Finding AValueIsKept(VersionedStoreSubject& subject) {
  Client client(&subject);
  std::string value = internal::VariedBytes(Size);
  uint64_t version = 0;
  for (const char last : {'1', '2'}) {
    value.back() = last;
    version = client.Write("a", version, value);
    client.trial().Expect(
        client.Get("a").value == value,
        absl::StrCat("a value of ", Size, " bytes was not stored whole"));
  }
  return client.trial().Result();
}

Finding RegisterCallsDoNotWait(VersionedStoreSubject& subject) {
  Client client(&subject);
  VersionedStore& store = *subject.store();
  return TryWhileHeldUp(
      subject, client.trial(), [&](internal::StoreHold& hold) {
        const uint64_t version = client.Get("a").version;
        if (!hold.Begin()) return;
        hold.Call("CompareAndSet", [&] {
          store.CompareAndSet("a", version, "x", hold.WriteDone());
        });
        hold.Call("Get", [&] { store.Get("b", hold.Done()); });
        hold.Call("CompareAndSet",
                  [&] { store.CompareAndSet("c", 0, "x", hold.Done()); });
        hold.Call("CheckMedium", [&] { store.CheckMedium().IgnoreError(); });
        hold.End();
      });
}

}  // namespace

const std::vector<Promise<VersionedStoreSubject>>&
VersionedStoreSuite::Promises() {
  static const auto* const promises =
      new std::vector<Promise<VersionedStoreSubject>>{
          {"NeverWrittenIsVersionZeroAndEmpty",
           NeverWrittenIsVersionZeroAndEmpty},
          {"AWriteIsReadByWhoeverAsksAfterIt",
           AWriteIsReadByWhoeverAsksAfterIt},
          {"ARaceHasOneWinner", ARaceHasOneWinner},
          {"ReadsNeverGoBack", ReadsNeverGoBack},
          {"AnotherClientReadsWhatWasWritten",
           AnotherClientReadsWhatWasWritten},
          {"VersionsIncrease", VersionsIncrease},
          {"VersionsIncreaseForEver", VersionsIncreaseForEver},
          {"WritesAtTheExpectedVersionOnly", WritesAtTheExpectedVersionOnly},
          {"ARefusalWritesNothing", ARefusalWritesNothing},
          {"RegistersAreIndependent", RegistersAreIndependent},
          {"KeysAndValuesAreAnyBytes", KeysAndValuesAreAnyBytes},
          {"EveryCallIsAnsweredOnce", EveryCallIsAnsweredOnce},
          {"ARaceOfTwoClientsHasOneWinner", ARaceOfTwoClientsHasOneWinner},
          {"ReadsAreNotCached", ReadsAreNotCached},
          {"AWriteOutlivesAPowerCut", AWriteOutlivesAPowerCut},
          {"AgeIsNeverTooLarge", AgeIsNeverTooLarge},
          {"TheLongestKeysStayApart", TheLongestKeysStayApart},
          {"TheLargestLockValueIsKept",
           AValueIsKept<VersionedValue::kLockValueBytesMax>},
          {"TheLargestShardTableIsKept",
           AValueIsKept<VersionedValue::kValueBytesMax>},
          {"CallsDoNotWaitForTheStore", RegisterCallsDoNotWait},
      };
  return *promises;
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
