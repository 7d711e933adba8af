// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/key_value_trial.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/guarded.h"
#include "src/internal/quoted.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

std::string DescribeStoredValue(const embed::KeyValueStore::Value& value) {
  if (!value.has_value()) return "nullopt";
  return absl::StrCat(Quoted(*value, 16), " (", value->size(), " bytes)");
}

}  // namespace

void KeyValueTrial::Fail(const std::string& text) {
  Expect(false, hint_.empty() ? text : absl::StrCat(text, "; ", hint_));
}

void KeyValueTrial::Apply(const Store::Writes& writes) {
  for (const auto& [key, value] : writes) {
    if (value.has_value()) {
      model_[key] = *value;
    } else {
      model_.erase(key);
    }
  }
}

absl::Status KeyValueTrial::TryWrite(const Store::Writes& writes) {
  if (!ok()) return absl::CancelledError("the promise is already broken");
  absl::Status status =
      Guarded([&] { return subject_.store()->WriteAndSync(writes); });
  record()->Note("WriteAndSync", status);
  if (status.ok()) Apply(writes);
  return status;
}

void KeyValueTrial::Write(const Store::Writes& writes) {
  const absl::Status status = TryWrite(writes);
  if (!status.ok()) Fail("WriteAndSync failed with " + status.ToString());
}

void KeyValueTrial::TryCrashingWrite(const Store::Writes& writes) {
  record()->Note("WriteAndSync", Guarded([&] {
                   return subject_.store()->WriteAndSync(writes);
                 }));
}

void KeyValueTrial::ExpectGet(const std::string& key) {
  if (!ok()) return;
  const absl::StatusOr<Store::Value> found =
      Guarded([&] { return subject_.store()->Get(key); });
  if (!found.ok()) {
    return Fail(absl::StrCat("Get(", Quoted(key), ") failed with ",
                             found.status().ToString()));
  }
  Store::Value expected;
  if (const auto entry = model_.find(key); entry != model_.end())
    expected = entry->second;
  if (*found == expected) return;
  Fail(absl::StrCat("Get(", Quoted(key), ") returned ",
                    DescribeStoredValue(*found), " instead of ",
                    DescribeStoredValue(expected)));
}

KeyValueTrial::Store::Entries KeyValueTrial::Scan(const std::string& first,
                                                  const std::string& end,
                                                  size_t limit) {
  if (!ok()) return {};
  absl::StatusOr<Store::Entries> found =
      Guarded([&] { return subject_.store()->Scan(first, end, limit); });
  if (found.ok()) return *std::move(found);
  Fail(absl::StrCat("Scan from ", Quoted(first), " failed with ",
                    found.status().ToString()));
  return {};
}

// Pages through the store in the same way as trivet.
KeyValueTrial::Store::Entries KeyValueTrial::ScanAll() {
  const std::string end(300, '\xFF');  // No promise writes such a high key.
  Store::Entries all;
  std::string first(1, '\0');
  while (ok()) {
    Store::Entries page = Scan(first, end, Store::kScanLimitMax);
    if (page.empty()) break;
    if (page.back().first < first) {
      Fail("Scan returned a key below `first`, " + Quoted(first));
      break;
    }
    first = page.back().first + '\0';
    const bool is_last = page.size() < Store::kScanLimitMax;
    for (auto& entry : page) all.push_back(std::move(entry));
    if (is_last) break;
  }
  return all;
}

void KeyValueTrial::ExpectEntries(const std::string& call,
                                  const Store::Entries& found,
                                  const Store::Entries& expected) {
  const auto [wrong, right] = std::mismatch(found.begin(), found.end(),
                                            expected.begin(), expected.end());
  if (wrong == found.end() && right == expected.end()) return;
  const auto describe = [](auto entry, const Store::Entries& entries) {
    if (entry == entries.end()) return std::string("no more entries");
    return absl::StrCat("the key ", Quoted(entry->first), " with ",
                        DescribeStoredValue(entry->second));
  };
  Fail(absl::StrCat(call, " returned ", describe(wrong, found), " instead of ",
                    describe(right, expected)));
}

void KeyValueTrial::ExpectScan(const std::string& first, const std::string& end,
                               size_t limit) {
  Store::Entries expected;
  for (auto entry = model_.lower_bound(first);
       entry != model_.end() && entry->first < end && expected.size() < limit;
       ++entry)
    expected.emplace_back(*entry);
  ExpectEntries(
      absl::StrCat("Scan(", Quoted(first), ", ", Quoted(end), ", ", limit, ")"),
      Scan(first, end, limit), expected);
}

bool KeyValueTrial::ModelEquals(const Store::Entries& entries) const {
  return std::equal(model_.begin(), model_.end(), entries.begin(),
                    entries.end(), [](const auto& left, const auto& right) {
                      return left.first == right.first &&
                             left.second == right.second;
                    });
}

void KeyValueTrial::ExpectContents() {
  // The scan checks every entry, so a sample is enough for Get.
  const size_t stride = 1 + model_.size() / 1000;
  size_t index = 0;
  for (const auto& entry : model_) {
    if (index++ % stride == 0) ExpectGet(entry.first);
  }
  const Store::Entries found = ScanAll();
  if (ModelEquals(found)) return;
  ExpectEntries("a scan of the whole store", found,
                Store::Entries(model_.begin(), model_.end()));
}

bool KeyValueTrial::Restart(End how) {
  if (!ok()) return true;
  if (!subject_.Stop(how)) {
    Expect(how != End::kClose, "the subject must support Stop(kClose)");
    return false;
  }
  const absl::Status started = subject_.Start();
  Expect(started.ok(), "the store did not open again: " + started.ToString());
  return true;
}

KeyValueTrial::Share KeyValueTrial::FindShareOf(const Store::Writes& writes) {
  const Store::Entries found = ScanAll();
  if (ModelEquals(found)) return Share::kNone;
  Apply(writes);
  return ModelEquals(found) ? Share::kAll : Share::kPart;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
