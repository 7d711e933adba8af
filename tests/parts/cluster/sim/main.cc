// SPDX-License-Identifier: Apache-2.0
//
// Sweeps, traces and shrinks the histories of a Cluster:
//
//   cluster_sim cluster --seeds 1-2000 --jobs 2

#include "tests/parts/cluster/sim/history.h"
#include "trivet/testing/sim_main.h"

int main(int argc, char** argv) {
  return trivet::testing::SimMain(
      argc, argv, {{"cluster", trivet::embed::RunClusterHistory}});
}
