// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/key_value_survival.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/testing/conformance/key_value_trial.h"
#include "src/testing/conformance/trial.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/conformance/key_value_store_suite.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace key_value_survival {
namespace {

using ::trivet::testing::Finding;
using Subject = testing::KeyValueStoreSubject;
using End = Subject::End;
using Share = KeyValueTrial::Share;
using Writes = embed::KeyValueStore::Writes;

// Makes batches that all write the same keys. Each batch changes every key, and
// deletes a fifth of them, so that any part of a batch is recognizable.
class Generations {
 public:
  Generations(size_t keys, size_t value_size)
      : keys_(keys), value_size_(value_size) {}

  Writes Next() {
    ++generation_;
    std::string value = absl::StrCat("generation ", generation_);
    value.resize(value_size_, '.');
    Writes writes;
    for (size_t i = 0; i < keys_; ++i) {
      auto& write = writes[absl::StrCat("row", i)];
      if ((i + generation_) % 5 != 0) write = value;
    }
    return writes;
  }

 private:
  const size_t keys_;
  const size_t value_size_;
  size_t generation_ = 0;
};

Generations SmallBatches() { return {10, 20}; }

Finding NeedsPowerLoss() { return NeedsPowerCut("Stop(kPowerLoss)"); }

// --- A crash after the write ------------------------------------------------

// Each write is the last one before a crash, because the sync of a later write
// would also save it. A store may treat each of these batches differently.
bool CrashAfterEachKindOfWrite(KeyValueTrial& trial, End how) {
  const std::vector<Writes> batches = {
      {{"a", "new"}},        {{"a", "replaced"}},
      SmallBatches().Next(), {{"a", std::nullopt}},
      {{"empty", ""}},       {{"large", VariedBytes(1 << 20)}}};
  for (const Writes& writes : batches) {
    trial.Write(writes);
    if (!trial.Restart(how)) return false;
    trial.ExpectContents();
  }
  return true;
}

Finding AWriteOutlivesAKill(Subject& subject) {
  KeyValueTrial trial(subject);
  trial.set_hint(
      "the process was killed after WriteAndSync had returned OK, so keep no "
      "write only in memory");
  if (!CrashAfterEachKindOfWrite(trial, End::kKill))
    return NeedsHook("Stop(kKill)");
  return trial.Result();
}

Finding AWriteOutlivesAPowerCut(Subject& subject) {
  KeyValueTrial trial(subject);
  trial.set_hint(
      "the power was cut after WriteAndSync had returned OK, so sync each "
      "write before you return");
  if (!CrashAfterEachKindOfWrite(trial, End::kPowerLoss))
    return NeedsPowerLoss();
  return trial.Result();
}

// --- A crash inside the write -----------------------------------------------

// Crashes inside writes of `batches`, and finds by bisection the first disk
// call after which the store has anything of a batch. An atomic store then has
// the whole batch. Runs `after_crash` after each restart.
Finding SearchCrashPoints(Subject& subject, KeyValueTrial& trial, End how,
                          Generations& batches,
                          absl::FunctionRef<void()> after_crash) {
  constexpr int kDiskCallsMax = 1 << 20;
  int too_early = -1;
  std::optional<int> late_enough;
  Writes writes = batches.Next();
  while (trial.ok() && late_enough != too_early + 1) {
    const int count = late_enough.has_value()
                          ? (too_early + *late_enough) / 2
                          : std::max(too_early + 1, 2 * too_early);
    if (!subject.StopAfterDiskCalls(count))
      return NeedsHook("StopAfterDiskCalls()");
    trial.TryCrashingWrite(writes);
    trial.Expect(trial.Restart(how), "Stop no longer supports its argument");
    const Share share = trial.FindShareOf(writes);
    trial.Expect(share != Share::kPart,
                 absl::StrCat("after a crash at disk call ", count,
                              ", the store has only a part of a batch of ",
                              writes.size(),
                              " keys; write each batch in one transaction, "
                              "however large it is"));
    if (share == Share::kNone) {
      too_early = count;
      trial.Expect(count < kDiskCallsMax,
                   "a batch was lost although all its disk calls took effect");
    } else {
      late_enough = count;
      writes = batches.Next();
    }
    after_crash();
  }
  if (!trial.ok() || late_enough != 0) return trial.Result();
  return Finding::NotChecked(
      "a write took effect after StopAfterDiskCalls(0); the hook must keep it "
      "from reaching the files");
}

// A kill reveals unsynced parts of a batch. A power cut reveals a store whose
// own recovery relies on a sync that it has omitted.
Finding BatchesAreAtomic(Subject& subject, Generations batches) {
  KeyValueTrial trial(subject);
  Finding finding = NeedsHook("Stop(kKill) or Stop(kPowerLoss)");
  for (const End how : {End::kKill, End::kPowerLoss}) {
    if (!trial.Restart(how)) continue;
    trial.Write(batches.Next());
    finding = SearchCrashPoints(subject, trial, how, batches, [] {});
    if (finding.kind != Finding::kKept) break;
  }
  return finding;
}

Finding ABatchIsWholeOrAbsent(Subject& subject) {
  return BatchesAreAtomic(subject, SmallBatches());
}

Finding ALargeBatchIsWholeOrAbsent(Subject& subject) {
  return BatchesAreAtomic(subject, {20000, 640});
}

// A kill between a write and its sync leaves data that can be read, but is not
// durable. trivet acts on such data after its next successful write.
Finding EarlierDataOutlivesAPowerCut(Subject& subject) {
  KeyValueTrial trial(subject);
  if (!trial.Restart(End::kPowerLoss)) return NeedsPowerLoss();
  if (!trial.Restart(End::kKill)) return NeedsHook("Stop(kKill)");
  const Writes unchanged = {{"constant", "value"}};
  trial.Write(unchanged);
  trial.set_hint(
      "WriteAndSync must also sync the data that a killed process has left, "
      "even if the write itself changes nothing");
  Generations batches = SmallBatches();
  return SearchCrashPoints(subject, trial, End::kKill, batches, [&] {
    trial.Write(unchanged);
    trial.Restart(End::kPowerLoss);
    trial.ExpectContents();
  });
}

// --- A failed write ---------------------------------------------------------

// Repeats a write as trivet does, until it succeeds.
void RepeatWrite(KeyValueTrial& trial, const Writes& writes) {
  absl::Status status;
  trial.Retry([&] {
    status = trial.TryWrite(writes);
    return status.ok();
  });
  trial.Expect(status.ok(),
               absl::StrCat("after one error of the disk, WriteAndSync still "
                            "failed ",
                            absl::FormatDuration(trial.pace().patience()),
                            " later, with ", status.ToString(),
                            "; roll the failed transaction back, or reopen the "
                            "store inside WriteAndSync"));
}

Finding RepeatsSurvive(Subject& subject, End how) {
  KeyValueTrial trial(subject);
  if (!trial.Restart(how)) return trial.BrokenOr(NeedsPowerLoss());
  trial.set_hint(
      "after a failed write or sync, the repeat must write the whole batch "
      "again, to files that are intact");
  Generations batches = SmallBatches();
  for (int round = 0; round < 4; ++round) {
    trial.Write(batches.Next());
    if (!trial.ok()) break;
    if (!subject.FailNextWrite()) return NeedsHook("FailNextWrite()");
    Writes writes = batches.Next();
    // A store may recover inside the call, and then return OK.
    if (!trial.TryWrite(writes).ok()) {
      // trivet may add newer writes to the repeat.
      if (round % 2 == 1) writes["added"] = absl::StrCat(round);
      RepeatWrite(trial, writes);
    }
    trial.ExpectContents();
    // The later rounds check that the store's next write is safe too.
    if (round >= 2) trial.Write({{"later", absl::StrCat(round)}});
    trial.Restart(how);
    trial.ExpectContents();
  }
  return trial.Result();
}

Finding ARepeatSucceedsAfterAnError(Subject& subject) {
  return RepeatsSurvive(subject, End::kClose);
}

Finding ARepeatOutlivesAPowerCut(Subject& subject) {
  return RepeatsSurvive(subject, End::kPowerLoss);
}

}  // namespace
}  // namespace key_value_survival

std::vector<testing::Promise<testing::KeyValueStoreSubject>>
KeyValueSurvivalPromises() {
  namespace own = key_value_survival;
  return {
      {"AWriteOutlivesAKill", own::AWriteOutlivesAKill},
      {"AWriteOutlivesAPowerCut", own::AWriteOutlivesAPowerCut},
      {"EarlierDataOutlivesAPowerCut", own::EarlierDataOutlivesAPowerCut},
      {"ABatchIsWholeOrAbsent", own::ABatchIsWholeOrAbsent},
      {"ALargeBatchIsWholeOrAbsent", own::ALargeBatchIsWholeOrAbsent},
      {"ARepeatSucceedsAfterAnError", own::ARepeatSucceedsAfterAnError},
      {"ARepeatOutlivesAPowerCut", own::ARepeatOutlivesAPowerCut},
  };
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
