// SPDX-License-Identifier: Apache-2.0
//
// TrialRecord: the first failure of a promise, and the errors that the adapter
// returned before that failure. Such an error is often the cause, so the text
// of the failure includes the latest ones.
//
// Thread safety: thread-safe, and usable inside Pace::Update.

#ifndef TRIVET_SRC_TESTING_CONFORMANCE_TRIAL_RECORD_H_
#define TRIVET_SRC_TESTING_CONFORMANCE_TRIAL_RECORD_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TrialRecord {
 public:
  // Does nothing if there is a failure already.
  void Fail(std::string_view failure);

  // Runs `call`, and records an exception as a failure. A promise must use
  // Guard on each thread that it starts, and on its own thread while such a
  // thread runs.
  void Guard(absl::FunctionRef<void()> call);

  // Remembers the result of the adapter's `method`, if it is an error.
  void Note(const char* method, const absl::Status& status);
  template <typename T>
  void Note(const char* method, const absl::StatusOr<T>& result) {
    Note(method, result.status());
  }
  void NoteNoVote(const char* method, const std::string& reason);

  // Forgets an error that was the right answer, and so explains no failure.
  void Dismiss(const absl::Status& status);

  // Returns `text`, followed by the errors that it does not already contain.
  std::string WithErrors(std::string_view text) const;

  bool ok() const;
  std::string failure() const;

 private:
  struct Error {
    std::string call;  // For example, "Acquire failed with ".
    std::string text;
  };

  void Add(Error error);

  mutable Mutex mu_;
  std::string failure_ ABSL_GUARDED_BY(mu_);
  std::vector<Error> errors_ ABSL_GUARDED_BY(mu_);  // The latest is last.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_CONFORMANCE_TRIAL_RECORD_H_
