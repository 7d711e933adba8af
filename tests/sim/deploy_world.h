// SPDX-License-Identifier: Apache-2.0
//
// The part of a database history that tests the timing of recovery.

#ifndef TRIVET_TESTS_SIM_DEPLOY_WORLD_H_
#define TRIVET_TESTS_SIM_DEPLOY_WORLD_H_

#include "trivet/testing/simulation.h"
#include "trivet/testing/violations.h"

namespace trivet::sim {

// Runs half a minute of deploys, while resources may be slow. Uses `sim` only
// for its draws and its trace.
void RunDeploys(testing::Simulation* sim, testing::Violations* violations);

}  // namespace trivet::sim

#endif  // TRIVET_TESTS_SIM_DEPLOY_WORLD_H_
