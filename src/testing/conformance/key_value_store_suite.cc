// SPDX-License-Identifier: Apache-2.0

#include "trivet/testing/conformance/key_value_store_suite.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/guarded.h"
#include "src/testing/conformance/key_value_survival.h"
#include "src/testing/conformance/key_value_trial.h"
#include "src/testing/conformance/trial.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {
namespace key_value_promises {
namespace {

using ::trivet::embed::KeyValueStore;
using ::trivet::internal::KeyValueTrial;
using Subject = KeyValueStoreSubject;
using Writes = KeyValueStore::Writes;

// A store may answer from memory until it is reopened.
void WriteAndReadBack(KeyValueTrial& trial, const Writes& writes) {
  trial.Write(writes);
  trial.ExpectContents();
  trial.Restart(Subject::End::kClose);
  trial.ExpectContents();
}

// --- Bytes and limits -------------------------------------------------------

Finding KeysAndValuesAreAnyBytes(Subject& subject) {
  KeyValueTrial trial(subject);
  trial.set_hint("store keys and values as bytes, and not as text or numbers");
  const std::vector<std::string> texts = {
      "a",
      "A",
      "a ",
      "1",
      "01",
      "1.0",
      std::string(1, '\0'),
      std::string("a\0", 2),
      std::string("a\0b", 3),
      "\xFF\xFE",
      "'; DROP TABLE rows; --",
      std::string(KeyValueStore::kReservedPrefix),
      internal::VariedBytes(256)};
  Writes writes;
  for (const std::string& text : texts) writes[text] = text;
  WriteAndReadBack(trial, writes);
  return trial.Result();
}

Finding AnEmptyValueIsNotAMissingKey(Subject& subject) {
  KeyValueTrial trial(subject);
  trial.set_hint("only nullopt stands for a missing key");
  trial.ExpectGet("missing");
  trial.Write({{"deleted", ""}, {"emptied", "value"}});
  WriteAndReadBack(trial, {{"deleted", std::nullopt},
                           {"emptied", ""},
                           {"empty", ""},
                           {"missing", std::nullopt}});
  trial.ExpectGet("deleted");
  trial.ExpectGet("missing");
  return trial.Result();
}

Finding TheLongestKeysStayApart(Subject& subject) {
  const size_t stated = subject.store()->KeySizeMax();
  if (stated < 300) {
    return Finding::Broken(
        absl::StrCat("KeySizeMax() is ", stated, "; it must be at least 300"));
  }
  const size_t size = std::min(stated, size_t{1} << 20);
  KeyValueTrial trial(subject);
  trial.set_hint(absl::StrCat("KeySizeMax() allows keys of ", size,
                              " bytes, and Scan's `first` may have one more"));
  const std::string stem(size - 1, 'k');
  WriteAndReadBack(
      trial, {{stem, "shorter"}, {stem + "a", "first"}, {stem + "b", "last"}});
  trial.ExpectGet(stem + "c");
  trial.ExpectScan(stem + "a", stem + "b", 2);
  trial.ExpectScan(stem + "a" + '\0', std::string(size, '\xFF'), 2);
  WriteAndReadBack(trial, {{stem + "a", std::nullopt}});
  return trial.Result();
}

Finding ALargeValueIsKept(Subject& subject) {
  KeyValueTrial trial(subject);
  trial.set_hint("the store must take a value of 16 MiB");
  WriteAndReadBack(trial, {{"large", internal::VariedBytes(16 << 20)}});
  WriteAndReadBack(trial, {{"large", "small again"}});
  return trial.Result();
}

Finding ABatchIsKept(Subject& subject, size_t keys, size_t value_size) {
  KeyValueTrial trial(subject);
  trial.set_hint(absl::StrCat("the store must take a batch of ", keys,
                              " values of ", value_size, " bytes"));
  const std::string filler = internal::VariedBytes(value_size);
  Writes writes;
  for (size_t i = 0; i < keys; ++i) {
    const std::string key = absl::StrCat(i);
    writes[key] = key + filler.substr(key.size());
  }
  WriteAndReadBack(trial, writes);
  for (auto& write : writes) write.second = std::nullopt;
  trial.Write(writes);
  trial.ExpectContents();
  return trial.Result();
}

Finding ABatchOfManyKeysIsKept(Subject& subject) {
  return ABatchIsKept(subject, 100000, 16);
}

Finding ABatchOfManyBytesIsKept(Subject& subject) {
  return ABatchIsKept(subject, 64, size_t{1} << 20);
}

// --- Scans ------------------------------------------------------------------

// The few letters make keys collide and share prefixes of every length. They
// include the bytes at which a signed comparison differs from memcmp.
std::string RandomKey(std::mt19937& random) {
  constexpr std::string_view kLetters("\0a\x7F\x80\xFF", 5);
  std::string key(1 + random() % 12, '\0');
  for (char& letter : key) letter = kLetters[random() % kLetters.size()];
  return key;
}

void ExpectRandomScans(KeyValueTrial& trial, std::mt19937& random) {
  for (int i = 0; i < 100; ++i) {
    std::string first = RandomKey(random);
    std::string end = RandomKey(random);
    if (end < first) std::swap(first, end);
    if (first == end) continue;
    const size_t limit =
        i % 10 == 0 ? KeyValueStore::kScanLimitMax : 1 + random() % 20;
    trial.ExpectScan(first, end, limit);
  }
}

Finding ScansMatch(Subject& subject, bool reopens) {
  KeyValueTrial trial(subject);
  trial.set_hint(
      "Scan must order keys as memcmp does, across all prefixes, and return "
      "exactly `limit` entries if the range has that many");
  // NOLINTNEXTLINE(bugprone-random-generator-seed): findings must repeat.
  std::mt19937 random(uint32_t{1});
  trial.ExpectContents();
  for (int round = 0; round < 5; ++round) {
    Writes writes;
    for (int i = 0; i < 200; ++i) {
      KeyValueStore::Value& value = writes[RandomKey(random)];
      if (i % 4 != 0) value = absl::StrCat(round, ".", i);
    }
    trial.Write(writes);
    if (reopens) trial.Restart(Subject::End::kClose);
    trial.ExpectContents();
    ExpectRandomScans(trial, random);
  }
  return trial.Result();
}

Finding ScansMatchAnOrderedMap(Subject& subject) {
  return ScansMatch(subject, /*reopens=*/false);
}

// Reopening moves the entries of an LSM tree into table files, whose filters
// may hide keys from a scan.
Finding ScansMatchAfterReopening(Subject& subject) {
  return ScansMatch(subject, /*reopens=*/true);
}

// --- Reads ------------------------------------------------------------------

// Each write follows reads, which may have left a snapshot or a cached answer.
void AlternateReadsAndWrites(KeyValueTrial& trial) {
  for (int i = 0; i < 10; ++i) {
    trial.ExpectGet("a");
    trial.ExpectScan("a", "b", 1);
    KeyValueStore::Value value;
    if (i % 3 != 2) value = absl::StrCat(i);
    trial.Write({{"a", value}});
  }
  trial.ExpectContents();
}

Finding ReadsSeeTheLastWrite(Subject& subject) {
  KeyValueTrial trial(subject);
  trial.set_hint("keep no snapshot or iterator from one call to the next");
  AlternateReadsAndWrites(trial);
  return trial.Result();
}

Finding AnotherThreadMayMakeTheCalls(Subject& subject) {
  KeyValueTrial trial(subject);
  trial.set_hint("trivet calls the store on another thread than its opener's");
  std::thread([&trial] { AlternateReadsAndWrites(trial); }).join();
  return trial.Result();
}

// --- The store's files ------------------------------------------------------

Finding ASecondOpenerIsRefused(Subject& subject) {
  KeyValueTrial trial(subject);
  trial.Write({{"a", "before"}});
  // Try twice, because the first refused opener may release the lock when it
  // closes the lock's file.
  for (int attempt = 0; attempt < 2 && trial.ok(); ++attempt) {
    const std::optional<absl::Status> opened = subject.OpenRival();
    if (!opened.has_value()) return internal::NeedsHook("OpenRival()");
    trial.Expect(!opened->ok(),
                 "the store was opened twice at once; hold a lock such as "
                 "flock on a file for as long as the store is open");
  }
  trial.set_hint("a refused opener must not change the store's files");
  WriteAndReadBack(trial, {{"b", "after"}});
  return trial.Result();
}

Finding AnUnchangedMediumIsOk(Subject& subject) {
  KeyValueTrial trial(subject);
  const auto check = [&] {
    if (!trial.ok()) return;
    const absl::Status medium =
        internal::Guarded([&] { return subject.store()->CheckStoreMedium(); });
    trial.Expect(medium.ok(), "CheckStoreMedium failed without a mount, with " +
                                  medium.ToString());
  };
  for (const char* value : {"first", "second"}) {
    check();
    trial.Write({{"a", value}});
    check();
    trial.Restart(Subject::End::kClose);
  }
  return trial.Result();
}

std::vector<Promise<Subject>> All() {
  std::vector<Promise<Subject>> all = {
      {"KeysAndValuesAreAnyBytes", KeysAndValuesAreAnyBytes},
      {"AnEmptyValueIsNotAMissingKey", AnEmptyValueIsNotAMissingKey},
      {"TheLongestKeysStayApart", TheLongestKeysStayApart},
      {"ALargeValueIsKept", ALargeValueIsKept},
      {"ABatchOfManyKeysIsKept", ABatchOfManyKeysIsKept},
      {"ABatchOfManyBytesIsKept", ABatchOfManyBytesIsKept},
      {"ScansMatchAnOrderedMap", ScansMatchAnOrderedMap},
      {"ScansMatchAfterReopening", ScansMatchAfterReopening},
      {"ReadsSeeTheLastWrite", ReadsSeeTheLastWrite},
      {"AnotherThreadMayMakeTheCalls", AnotherThreadMayMakeTheCalls},
      {"ASecondOpenerIsRefused", ASecondOpenerIsRefused},
      {"AnUnchangedMediumIsOk", AnUnchangedMediumIsOk},
  };
  for (const auto& promise : internal::KeyValueSurvivalPromises())
    all.push_back(promise);
  return all;
}

}  // namespace
}  // namespace key_value_promises

const std::vector<Promise<KeyValueStoreSubject>>&
KeyValueStoreSuite::Promises() {
  static const auto* const promises =
      new std::vector<Promise<Subject>>(key_value_promises::All());
  return *promises;
}

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet
