// SPDX-License-Identifier: Apache-2.0
//
// RefusalChecker: checks that no reported refusal commits. Its violations have
// the property name "RF". A history must keep each key with the same contents,
// and must end before its keys expire.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTS_SUPPORT_REFUSAL_CHECKER_H_
#define TRIVET_TESTS_SUPPORT_REFUSAL_CHECKER_H_

#include <cstddef>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "trivet/testing/violations.h"

namespace trivet {

class RefusalChecker {
 public:
  explicit RefusalChecker(testing::Violations* violations)
      : violations_(violations) {}

  // Records the result that a caller got for `key`.
  void Told(const std::string& key, const absl::Status& result) {
    if (result.ok()) return Committed(key);
    if (!absl::IsFailedPrecondition(result)) return;
    if (refused_.insert(key).second && committed_.count(key) > 0)
      violations_->Add(
          "RF", "request " + key + " has committed, and was then refused");
  }

  // Records that the request's changes are in the data.
  void Committed(const std::string& key) {
    if (committed_.insert(key).second && refused_.count(key) > 0)
      violations_->Add(
          "RF", "request " + key + " was refused, and has then committed");
  }

  size_t refusals() const { return refused_.size(); }

 private:
  testing::Violations* const violations_;
  std::set<std::string> refused_;
  std::set<std::string> committed_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_REFUSAL_CHECKER_H_
