// SPDX-License-Identifier: Apache-2.0
//
// Crowd: closed-loop clients of a Service. Each client has one call at a time,
// and repeats a failed call with the same idempotency key.

#ifndef TRIVET_TESTS_OVERLOAD_CROWD_H_
#define TRIVET_TESTS_OVERLOAD_CROWD_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/overload/service.h"
#include "trivet/host/executor.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace overload {

class Crowd {
 public:
  struct Options {
    absl::Duration timeout;
    // The clients' numbers begin here, so that two crowds use different rows.
    int first_client = 0;
    bool are_bystanders = false;
    bool prints_errors = false;
  };

  Crowd(testing::Simulation* sim, Service* service, Options options);

  // New clients arrive within 100 ms. Others leave after their present call.
  void Resize(int size);

  // Returns whether the clients that are to leave have got their last answers.
  bool HasShrunk() const;

  int64_t successes() const { return static_cast<int64_t>(successes_.size()); }
  int64_t failures() const { return failures_; }

  // Returns the successes a second in the `span` that ends at `end`.
  double Goodput(absl::Duration end, absl::Duration span) const;

  // Includes the calls that are still open.
  absl::Duration LongestCall() const;

 private:
  std::string NewKey();
  void Schedule(int client, const std::string& key, absl::Duration delay);
  void Start(int client, const std::string& key);
  void Count(int client, const absl::Status& status);

  testing::Simulation* const sim_;
  Service* const service_;
  const Options options_;
  Executor* const executor_;
  int size_ = 0;
  int64_t keys_ = 0;
  int64_t failures_ = 0;
  std::vector<absl::Duration> successes_;     // When each call succeeded.
  std::map<int, absl::Duration> open_calls_;  // When each client's call began.
  absl::Duration longest_call_;
};

}  // namespace overload
}  // namespace trivet

#endif  // TRIVET_TESTS_OVERLOAD_CROWD_H_
