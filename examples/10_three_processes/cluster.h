// SPDX-License-Identifier: Apache-2.0
//
// What the three processes share: their addresses and their error handling.

#ifndef TRIVET_EXAMPLES_10_THREE_PROCESSES_CLUSTER_H_
#define TRIVET_EXAMPLES_10_THREE_PROCESSES_CLUSTER_H_

#include <cstdlib>
#include <iostream>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "trivet/adapters/node/node.h"

template <typename T>
T OrExit(absl::StatusOr<T> result) {
  if (result.ok()) return *std::move(result);
  std::cerr << result.status().message() << "\n";
  std::_Exit(1);
}

// Across machines, use HOST:PORT and set options.net.tls.
inline trivet::NodeOptions OptionsFor(const std::string& role,
                                      const std::string& folder,
                                      const std::string& mode) {
  trivet::NodeOptions options;
  options.directory = folder;
  options.create_logs = mode == "create";
  for (const char* const name : {"bank", "east", "west"})
    options.net.peers[name] = "unix:" + folder + "/" + name + ".sock";
  options.net.listen = options.net.peers[role];
  return options;
}

#endif  // TRIVET_EXAMPLES_10_THREE_PROCESSES_CLUSTER_H_
