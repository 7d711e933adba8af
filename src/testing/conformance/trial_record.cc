// SPDX-License-Identifier: Apache-2.0

#include "src/testing/conformance/trial_record.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/internal/mutex.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void TrialRecord::Fail(std::string_view failure) {
  std::string explained = WithErrors(failure);
  const MutexLock lock(&mu_);
  if (failure_.empty()) failure_ = std::move(explained);
}

void TrialRecord::Guard(absl::FunctionRef<void()> call) {
  const testing::Finding finding = BrokenIfItThrows([call] {
    call();
    return testing::Finding::Kept();
  });
  if (finding.kind == testing::Finding::kBroken) Fail(finding.text);
}

void TrialRecord::Note(const char* method, const absl::Status& status) {
  if (status.ok()) return;
  Add({absl::StrCat(method, " failed with "), status.ToString()});
}

void TrialRecord::NoteNoVote(const char* method, const std::string& reason) {
  Add({absl::StrCat(method, " voted no: "),
       reason.empty() ? "(Vote::reason is empty)" : reason});
}

void TrialRecord::Add(Error error) {
  // Several errors are kept, because the first error often causes later ones.
  constexpr size_t kErrorsMax = 3;
  const auto is_repeat = [&](const Error& known) {
    return known.text == error.text;
  };
  const MutexLock lock(&mu_);
  if (std::any_of(errors_.begin(), errors_.end(), is_repeat)) return;
  if (errors_.size() == kErrorsMax) errors_.erase(errors_.begin());
  errors_.push_back(std::move(error));
}

void TrialRecord::Dismiss(const absl::Status& status) {
  const auto matches = [text = status.ToString()](const Error& known) {
    return known.text == text;
  };
  const MutexLock lock(&mu_);
  errors_.erase(std::remove_if(errors_.begin(), errors_.end(), matches),
                errors_.end());
}

std::string TrialRecord::WithErrors(std::string_view text) const {
  std::string whole(text);
  std::vector<std::string> missing;
  const MutexLock lock(&mu_);
  for (const Error& error : errors_) {
    if (!absl::StrContains(whole, error.text))
      missing.push_back(error.call + error.text);
  }
  if (!missing.empty())
    absl::StrAppend(&whole, " (", absl::StrJoin(missing, "; "), ")");
  return whole;
}

bool TrialRecord::ok() const {
  const MutexLock lock(&mu_);
  return failure_.empty();
}

std::string TrialRecord::failure() const {
  const MutexLock lock(&mu_);
  return failure_;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
