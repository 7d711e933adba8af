// SPDX-License-Identifier: Apache-2.0
//
// KeyValueTrial: calls the store of a KeyValueStoreSubject, and compares the
// answers with a model of the store's contents. After the first failure, it
// makes no more calls, because the store may not even be open.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_KEY_VALUE_TRIAL_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_KEY_VALUE_TRIAL_H_

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/testing/conformance/trial.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/testing/conformance/key_value_store_suite.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class KeyValueTrial : public Trial {
 public:
  using End = testing::KeyValueStoreSubject::End;
  using Store = embed::KeyValueStore;

  // What a store has of a batch whose write was interrupted.
  enum class Share { kNone, kPart, kAll };

  explicit KeyValueTrial(testing::KeyValueStoreSubject& subject)
      : Trial(subject.pace()), subject_(subject) {}

  // `hint` is appended to the failure text of each later check. It says when
  // the check ran, and which mistake is likely.
  void set_hint(std::string hint) { hint_ = std::move(hint); }

  // Both methods update the model if the write succeeds. Write also fails the
  // trial if the write fails.
  absl::Status TryWrite(const Store::Writes& writes);
  void Write(const Store::Writes& writes);

  // Accepts an error, which is likely after StopAfterDiskCalls.
  void TryCrashingWrite(const Store::Writes& writes);

  // Each of these compares the store with the model.
  void ExpectGet(const std::string& key);
  void ExpectScan(const std::string& first, const std::string& end,
                  size_t limit);
  void ExpectContents();

  // Stops and starts the store. Returns false if the subject cannot stop the
  // store in the way that `how` names.
  bool Restart(End how);

  // Reads the whole store after a write of `writes` with an unknown outcome.
  // Updates the model if the store has all of that batch.
  Share FindShareOf(const Store::Writes& writes);

 private:
  void Fail(const std::string& text);
  Store::Entries Scan(const std::string& first, const std::string& end,
                      size_t limit);
  Store::Entries ScanAll();
  void ExpectEntries(const std::string& call, const Store::Entries& found,
                     const Store::Entries& expected);
  void Apply(const Store::Writes& writes);
  bool ModelEquals(const Store::Entries& entries) const;

  testing::KeyValueStoreSubject& subject_;
  std::map<std::string, std::string> model_;
  std::string hint_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_KEY_VALUE_TRIAL_H_
