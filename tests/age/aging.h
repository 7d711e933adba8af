// SPDX-License-Identifier: Apache-2.0
//
// Runs a steady load in virtual time, and checks that the last quarter of the
// run costs no more than the third.
//
// A Simulation keeps its disks and stores on the heap, so the heap's size
// includes all stored bytes. Its events include all messages. The number of
// allocations stands for the work, because it is the same on every machine.

#ifndef TRIVET_TESTS_AGE_AGING_H_
#define TRIVET_TESTS_AGE_AGING_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "trivet/testing/sim_host.h"
#include "trivet/testing/simulation.h"

namespace trivet::age {

using Done = std::function<void(const absl::Status&)>;

struct Load {
  // The longest time for which the objects may keep anything. The load runs ten
  // times as long.
  absl::Duration retention;
  int requests = 0;
  // Starts the request with this number. Every request must succeed.
  std::function<void(int number, Done done)> start;
  // The bytes that each request may leave behind. The default is less than any
  // allocation, and only allows for noise.
  double kept_bytes_max = 16;
};

void ExpectLevelCosts(testing::Simulation* sim, const Load& load);

// Adds a host whose objects belong to the test, and not to its process.
testing::SimHost& AddHost(testing::Simulation* sim, std::string name);

}  // namespace trivet::age

#endif  // TRIVET_TESTS_AGE_AGING_H_
