// SPDX-License-Identifier: Apache-2.0
//
// Service: what a crowd of clients calls. Each service builds its hosts in a
// Simulation, with default options, and offers one kind of call.

#ifndef TRIVET_TESTS_OVERLOAD_SERVICE_H_
#define TRIVET_TESTS_OVERLOAD_SERVICE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/host/event_log.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace overload {

inline constexpr int kNodes = 3;
inline constexpr int kClientsMax = 600;
inline constexpr absl::Duration kMeanSync = absl::Milliseconds(3);
inline constexpr absl::Duration kSettleTime = absl::Seconds(3);

// Ends the program if a step of the setup has failed.
void Require(const absl::Status& status);

template <typename T>
T Require(absl::StatusOr<T> result) {
  Require(result.status());
  return *std::move(result);
}

// One call of one client. The repeat of a failed call has the same `key`.
struct Call {
  int client = 0;
  // A bystander uses a row or lock of its own, whatever the others use.
  bool is_bystander = false;
  std::string key;
  absl::Duration timeout;
  // The service calls `answered` when trivet has answered, and then `finished`
  // when the client may make its next call.
  std::function<void(absl::Status)> answered;
  std::function<void()> finished;

  void End(absl::Status status) const {
    answered(std::move(status));
    finished();
  }
};

class Service {
 public:
  virtual ~Service() = default;

  virtual void Start(const Call& call) = 0;

  virtual uint64_t LostLeases() const { return 0; }

  // Returns how long the manual lets a call with `timeout` take.
  virtual absl::Duration WaitMax(absl::Duration timeout) const {
    return timeout;
  }
};

// What a service needs to build its hosts.
struct Environment {
  testing::SimHost& AddHost(std::string name) const;

  // Returns a function that keeps `host` busy for the time `cost`. A host has
  // one processor, so the times of several calls add up.
  std::function<void()> WorkOn(testing::SimHost* host,
                               absl::Duration cost) const;

  // Returns the handler of a node on `host`, which takes the time `work`.
  // It increments the counter ROW for "+ROW", and reads it for "?ROW".
  embed::RowWork HandlerOn(testing::SimHost* host) const;

  testing::Simulation* sim = nullptr;
  const EventLog* log = nullptr;
  absl::Duration work;
};

// Whether each client has a row or lock of its own, or all use the same one.
enum class Keys { kSpread, kHot };

std::string NodeName(int node);
std::string NameFor(Keys keys, const Call& call);

}  // namespace overload
}  // namespace trivet

#endif  // TRIVET_TESTS_OVERLOAD_SERVICE_H_
