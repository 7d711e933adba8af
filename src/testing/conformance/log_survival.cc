// SPDX-License-Identifier: Apache-2.0
//
// The promises of LogStoreSuite about records that survive a restart or a new
// claim.

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/testing/conformance/log_trial.h"
#include "src/testing/conformance/trial.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/conformance/log_store_suite.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

using testing::Finding;
using testing::LogStoreSubject;
using testing::Promise;
using End = LogStoreSubject::End;

Finding NoPowerLoss() { return NeedsPowerCut("Stop(kPowerLoss)"); }

// --- Prefix, Whole -----------------------------------------------------------

// Cuts the power inside the `done` callback that reports the record as durable.
Finding PrefixKeepsWhatWasForced(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  std::vector<std::string> all;
  for (int round = 0; round < 5 && trial.ok(); ++round) {
    const Epoch epoch = trial.Claim();
    trial.ExpectRecords(all);
    all.push_back("forced in life " + std::to_string(round));
    const auto cut = std::make_shared<bool>(false);
    trial
        .Wait(trial.Start(epoch, {all.back()}, Durability::kForced,
                          [&, cut] { *cut = subject.Stop(End::kPowerLoss); }))
        .status()
        .IgnoreError();
    if (trial.ok() && !*cut) return NoPowerLoss();
    trial.Start();
  }
  trial.Claim();
  trial.ExpectRecords(all);
  return trial.Result();
}

Finding PrefixKeepsWhatCameBeforeAForcedOne(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  const Epoch epoch = trial.Claim();
  trial.Lazy(epoch, {"lazy 1"});
  trial.Lazy(epoch, {"lazy 2"});
  const auto cut = std::make_shared<bool>(false);
  trial
      .Wait(trial.Start(epoch, {"forced"}, Durability::kForced,
                        [&, cut] { *cut = subject.Stop(End::kPowerLoss); }))
      .status()
      .IgnoreError();
  if (!trial.ok()) return trial.Result();
  if (!*cut) return NoPowerLoss();
  trial.Start();
  trial.Claim();
  trial.ExpectRecords({"lazy 1", "lazy 2", "forced"});
  return trial.Result();
}

// Repeatedly cuts the power with appends in flight. Each record has `size`
// bytes of padding.
Finding CutWhileAppending(LogStoreSubject& subject, size_t size) {
  LogTrial trial(&subject);
  std::vector<std::string> kept;
  for (int round = 0; round < 10 && trial.ok(); ++round) {
    const Epoch epoch = trial.Claim();
    std::vector<std::string> attempted;
    std::vector<LogTrial::Append> appends;
    for (int i = 0; i < 6; ++i) {
      std::vector<std::string> records;
      for (int j = 0; j <= i % 3; ++j) {
        records.push_back(std::to_string(round) + "." + std::to_string(i) +
                          "." + std::to_string(j) + std::string(size, 'x'));
      }
      attempted.insert(attempted.end(), records.begin(), records.end());
      const bool forced = i % 3 == round % 3;
      appends.push_back(
          trial.Start(epoch, std::move(records),
                      forced ? Durability::kForced : Durability::kLazy));
    }
    // Vary how far the appends get before the power loss.
    if (round % 2 == 1) {
      trial.Wait(appends[static_cast<size_t>(round % 6)])
          .status()
          .IgnoreError();
    }
    size_t durable = 0;
    size_t issued = 0;
    for (size_t i = 0; i < appends.size(); ++i) {
      issued += 1 + i % 3;
      const bool forced = i % 3 == static_cast<size_t>(round % 3);
      if (forced && trial.IsComplete(appends[i])) durable = issued;
    }
    if (!trial.Stop(End::kPowerLoss)) return NoPowerLoss();
    trial.Start();
    trial.Claim();
    trial.ExpectPrefix(kept, attempted, durable);
    kept.clear();
    for (const auto& record : trial.visited()) kept.push_back(record.text);
  }
  return trial.Result();
}

Finding PrefixOfWhatWasAppended(LogStoreSubject& subject) {
  return CutWhileAppending(subject, 0);
}

Finding WholeOrNotAtAll(LogStoreSubject& subject) {
  return CutWhileAppending(
      subject, std::min(subject.log()->RecordSizeMax() / 2, size_t{9'999}));
}

Finding WholeWhateverTheBytes(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  const std::string all_bytes = internal::VariedBytes(256);
  const std::vector<std::string> records = {"", all_bytes, std::string(1, '\0'),
                                            std::string(100, '\0'), ""};
  trial.Force(trial.Claim(), records);
  trial.Claim();
  trial.ExpectRecords(records);
  trial.Reopen();
  trial.Claim();
  trial.ExpectRecords(records);
  return trial.Result();
}

// --- Visited, Contiguous -----------------------------------------------------

Finding VisitedAgainUntilTrimmed(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  const Epoch epoch = trial.Claim();
  trial.Lazy(epoch, {"a"});
  trial.Force(epoch, {"b"});
  for (int i = 0; i < 3; ++i) {
    trial.Claim();
    trial.ExpectRecords({"a", "b"});
    trial.Reopen();
  }
  return trial.Result();
}

// A new owner acts on the records that its claim visits, so they must be
// durable even if they were never forced. This holds with and without a restart
// before the claim.
Finding VisitedIsDurable(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  std::vector<std::string> all;
  for (const bool reopened : {false, true}) {
    all.push_back("lazy");
    trial.Lazy(trial.Claim(), {all.back()});
    if (reopened) trial.Reopen();
    trial.Claim();
    trial.ExpectRecords(all);
    if (!trial.Stop(End::kPowerLoss)) return NoPowerLoss();
    trial.Start();
    trial.Claim();
    trial.ExpectRecords(all);
  }
  return trial.Result();
}

Finding ContiguousThroughTrims(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  const std::string big(500, 'b');
  LogIndex last = 0;
  for (int round = 0; round < 5 && trial.ok(); ++round) {
    const Epoch epoch = trial.Claim();  // Also checks for gaps.
    trial.Expect(trial.visited_last() == last,
                 "a claim did not end at the last appended record");
    for (int i = 0; i < 20; ++i) last = trial.Force(epoch, {big, big});
    trial.Trim(epoch, last - 10);
    last = trial.Force(epoch, {"x"});
    trial.Trim(epoch, last - 20);  // Below the previous trim.
    last = trial.Force(epoch, {"y"});
    if (round % 2 == 0) trial.Reopen();
  }
  return trial.Result();
}

Finding ContiguousTrimKeepsWhatIsNeeded(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  const std::string big(500, 'b');
  const Epoch epoch = trial.Claim();
  for (int i = 0; i < 30; ++i) trial.Force(epoch, {big});
  const LogIndex needed = trial.Lazy(epoch, {"needed"});
  trial.Trim(epoch, needed);
  for (int i = 0; i < 3; ++i) trial.Lazy(epoch, {"later"});
  const LogIndex last = trial.Force(epoch, {"last"});
  trial.Claim();
  trial.Expect(trial.Visited(needed, "needed"),
               "Trim discarded the record at first_needed");
  trial.Expect(trial.Visited(last, "last"),
               "the last record is missing after Trim");
  return trial.Result();
}

// A fenced writer's indexes may now refer to the next owner's records.
Finding ContiguousDeposedTrimIsIgnored(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  const std::string big(500, 'b');
  const Epoch deposed = trial.Claim();
  trial.Force(deposed, {"old"});
  const Epoch epoch = trial.Claim();
  const LogIndex first = trial.Force(epoch, {"first"});
  LogIndex last = first;
  for (int i = 0; i < 30; ++i) last = trial.Force(epoch, {big});
  trial.Trim(deposed, last + 1);
  last = trial.Force(epoch, {"last"});
  trial.Claim();
  trial.Expect(trial.Visited(first, "first") && trial.Visited(last, "last"),
               "Trim under a fenced epoch discarded the next epoch's records");
  return trial.Result();
}

// Records that a trim keeps must survive a power loss.
Finding ContiguousThroughPowerLoss(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  const std::string big(500, 'b');
  for (int round = 0; round < 3 && trial.ok(); ++round) {
    const Epoch epoch = trial.Claim();
    for (int i = 0; i < 20; ++i) trial.Lazy(epoch, {big});
    const LogIndex live = trial.Force(epoch, {"live"});
    trial.Trim(epoch, live);
    trial.Lazy(epoch, {"x"});
    const LogIndex last = trial.Force(epoch, {"last"});
    trial.Lazy(epoch, {"y"});
    if (!trial.Stop(End::kPowerLoss)) return NoPowerLoss();
    trial.Start();
    trial.Claim();
    trial.Expect(trial.Visited(live, "live") && trial.Visited(last, "last"),
                 "a forced, untrimmed record is missing after a power loss");
  }
  return trial.Result();
}

// Catches a store that derives the next index from its last record. Such a
// store starts again at 1 after all records were trimmed.
Finding IndexesContinueAfterAFullTrim(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  Epoch epoch = trial.Claim();
  LogIndex last = trial.Force(epoch, {"a", "b", "c"});
  for (const bool reopened : {false, true}) {
    trial.Trim(epoch, last + 1);
    trial.pace().Pass(absl::Milliseconds(20));  // Trim has no completion.
    if (reopened) trial.Reopen();
    epoch = trial.Claim();
    const LogIndex next = trial.Force(epoch, {"next"});
    trial.Expect(next == last + 1,
                 absl::StrCat("after a trim of all records up to ", last,
                              ", the next one got the index ", next,
                              "; store the last index apart from the records"));
    last = next;
  }
  return trial.Result();
}

// Cuts the power at growing delays after Trim, to hit its work in the
// background.
Finding ContiguousIfPowerFailsInATrim(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  const std::vector<std::string> old(40, std::string(500, 'b'));
  Epoch epoch = trial.Claim();
  for (const int microseconds : {0, 200, 500, 1000, 2000, 4000, 8000, 16000}) {
    if (!trial.ok()) break;
    trial.Force(epoch, old);
    const LogIndex live = trial.Force(epoch, {"live"});
    trial.Trim(epoch, live);
    trial.pace().Pass(absl::Microseconds(microseconds));
    if (!trial.Stop(End::kPowerLoss)) return NoPowerLoss();
    trial.Start();
    epoch = trial.Claim();
    trial.Expect(
        trial.Visited(live, "live"),
        "a power loss during Trim lost a record that was still needed");
  }
  return trial.Result();
}

// AppendWithNextSync must be as durable as a forced Append, and must keep its
// place in the order of appends.
Finding PrefixKeepsWhatSharedASync(LogStoreSubject& subject) {
  LogTrial trial(&subject);
  const Epoch epoch = trial.Claim();
  trial.Start(epoch, {"lazy"}, Durability::kLazy);
  const auto append = std::make_shared<LogTrial::Pending>();
  if (!trial.ok()) return trial.Result();
  subject.log()->AppendWithNextSync(
      epoch, {"shared"}, trial.CallbackOf(append, "AppendWithNextSync"));
  trial.Expect(trial.Wait(append).ok(), "AppendWithNextSync failed");
  if (!trial.Stop(End::kPowerLoss)) return NoPowerLoss();
  trial.Start();
  trial.Claim();
  trial.ExpectRecords({"lazy", "shared"});
  return trial.Result();
}

}  // namespace

const std::vector<Promise<LogStoreSubject>>& LogSurvivalPromises() {
  static const auto* const promises = new std::vector<Promise<LogStoreSubject>>{
      {"PrefixKeepsWhatWasForced", PrefixKeepsWhatWasForced},
      {"PrefixKeepsWhatCameBeforeAForcedOne",
       PrefixKeepsWhatCameBeforeAForcedOne},
      {"PrefixOfWhatWasAppended", PrefixOfWhatWasAppended},
      {"WholeOrNotAtAll", WholeOrNotAtAll},
      {"WholeWhateverTheBytes", WholeWhateverTheBytes},
      {"VisitedAgainUntilTrimmed", VisitedAgainUntilTrimmed},
      {"VisitedIsDurable", VisitedIsDurable},
      {"ContiguousThroughTrims", ContiguousThroughTrims},
      {"ContiguousTrimKeepsWhatIsNeeded", ContiguousTrimKeepsWhatIsNeeded},
      {"ContiguousDeposedTrimIsIgnored", ContiguousDeposedTrimIsIgnored},
      {"ContiguousThroughPowerLoss", ContiguousThroughPowerLoss},
      {"IndexesContinueAfterAFullTrim", IndexesContinueAfterAFullTrim},
      {"ContiguousIfPowerFailsInATrim", ContiguousIfPowerFailsInATrim},
      {"PrefixKeepsWhatSharedASync", PrefixKeepsWhatSharedASync},
  };
  return *promises;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
