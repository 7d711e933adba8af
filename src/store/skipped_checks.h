// SPDX-License-Identifier: Apache-2.0
//
// SkippedChecks: records the safety checks that a store's server has refused to
// answer. The store continues without these checks, and warns its user about
// the protection that is missing.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_STORE_SKIPPED_CHECKS_H_
#define TRIVET_SRC_STORE_SKIPPED_CHECKS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The parts of the warning "cannot check SUBJECT (the error), so LOSS".
struct ServerCheck {
  const char* subject;
  const char* loss;  // Ends with a semicolon and the remedy.
};

class SkippedChecks {
 public:
  // Records the latest result of `check`. OK removes the check's warning.
  void Note(const ServerCheck& check, const absl::Status& result) {
    const MutexLock lock(&mu_);
    if (result.ok()) {
      warnings_.erase(check.subject);
      return;
    }
    warnings_.emplace(check.subject,
                      absl::StrCat("cannot check ", check.subject, " (",
                                   result.message(), "), so ", check.loss));
  }

  // Returns one warning for each skipped check, prefixed with `store`. See
  // LockBackend::SafetyWarnings.
  std::vector<std::string> Warnings(const std::string& store) const {
    const MutexLock lock(&mu_);
    std::vector<std::string> all;
    all.reserve(warnings_.size());
    for (const auto& [subject, warning] : warnings_)
      all.push_back(absl::StrCat(store, ": ", warning));
    return all;
  }

 private:
  mutable Mutex mu_;
  std::map<std::string, std::string> warnings_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_SKIPPED_CHECKS_H_
