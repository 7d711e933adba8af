// SPDX-License-Identifier: Apache-2.0
//
// Symptoms: what a driver observes of its peers and its resource. These
// observations never change a transaction's outcome. They explain why a role
// that is running gets nothing done.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_TXN_STATUS_SYMPTOMS_H_
#define TRIVET_SRC_TXN_STATUS_SYMPTOMS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "src/internal/mutex.h"
#include "src/txn/status/role_problems.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT Symptoms {
 public:
  // DescribeLoss explains `own_remedy`.
  explicit Symptoms(const char* own_remedy = nullptr)
      : own_remedy_(own_remedy) {}

  // `name` is a participant's address, or a coordinator's full name.
  void NoteMessage(std::string_view address, std::string_view name,
                   MonotonicTime now);
  bool WasHeardLately(const std::string& address, MonotonicTime now) const;

  bool HeardAnyoneLately(MonotonicTime now) const;

  // Returns each address from which a message has arrived.
  std::vector<std::string> Senders() const;

  // Returns a warning if the last message from the address of `coordinator` had
  // another log's id, which means that the coordinator's log was replaced.
  std::optional<std::string> DescribeReplacement(
      const std::string& coordinator) const;

  // Returns a hash that identifies a request across its tries. Failures count
  // as an obstacle only if several requests have them, because a single request
  // may fail on account of its own content.
  static size_t RequestOf(std::string_view key, std::string_view work) {
    return std::hash<std::string_view>()(key.empty() ? work : key);
  }

  // Records a participant's own vote. If the vote reports overload and branches
  // have failed lately, appends the last failure to the vote's reason, because
  // those failures may be what has filled the resource's queue.
  void NoteOwnVote(Vote* vote, size_t request, MonotonicTime now);
  void ForgetFailures();

  // Returns a description if the resource is steadily failing all branches, for
  // several different requests, and the last failure is recent.
  std::optional<std::string> DescribeFailures(MonotonicTime now) const;

  // Only a coordinator uses the next four methods.
  void NoteSilence(const std::string& participant, size_t request,
                   MonotonicTime now);
  std::vector<std::string> SilentParticipants(MonotonicTime now) const;
  void NoteVoteOf(const std::string& participant);
  void NoteInquiryForOtherLog(const std::string& participant,
                              std::string_view other, const std::string& self,
                              MonotonicTime now);

  void Warn(MonotonicTime now, RoleReport* report) const;

 private:
  struct Heard {
    std::string name;
    MonotonicTime at;
  };
  // A series of failures with no success in between.
  struct Streak {
    void Add(MonotonicTime now, size_t request = 0);
    bool HasSeveralRequests() const { return requests.size() >= 3; }
    bool IsRecent(MonotonicTime now) const;
    uint64_t count = 0;
    MonotonicTime first;
    MonotonicTime last;
    std::set<size_t> requests;  // Up to three different results of RequestOf.
  };

  // Returns the start of the warning about `failures_`, to which the caller
  // appends `last_failure_`. Returns "" if the failures deserve no warning.
  std::string FailuresText(MonotonicTime now) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const char* const own_remedy_;
  mutable Mutex mu_;
  std::map<std::string, Heard, std::less<>> heard_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, Streak> silent_ ABSL_GUARDED_BY(mu_);
  Streak failures_ ABSL_GUARDED_BY(mu_);
  std::string last_failure_ ABSL_GUARDED_BY(mu_);
  // Unlike the other streaks, this one is not ended by a success.
  Streak overloads_ ABSL_GUARDED_BY(mu_);
  std::string last_overload_ ABSL_GUARDED_BY(mu_);
  Streak other_log_ ABSL_GUARDED_BY(mu_);
  std::string other_log_text_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_STATUS_SYMPTOMS_H_
