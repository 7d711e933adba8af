// SPDX-License-Identifier: Apache-2.0
//
// What the processes share: their addresses, their store and their error
// handling.

#ifndef TRIVET_EXAMPLES_10_THREE_PROCESSES_CLUSTER_H_
#define TRIVET_EXAMPLES_10_THREE_PROCESSES_CLUSTER_H_

#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "trivet/service.h"

template <typename T>
T OrExit(absl::StatusOr<T> result) {
  if (result.ok()) return *std::move(result);
  std::cerr << result.status().message() << "\n";
  std::_Exit(1);
}

// The name under which the front ends call the bank.
inline constexpr char kFrontEnds[] = "web";

inline std::string PathOf(const std::string& folder, const std::string& role,
                          const std::string& mode) {
  return absl::StrCat(folder, "/", role, mode == "standby" ? ".2" : ".1");
}

// Each role has two addresses: its own and its standby's. Across machines, use
// HOST:PORT, and set `tls` in the options of the nodes and the front ends.
inline std::string AddressesOf(const std::string& folder,
                               const std::string& role) {
  return absl::StrCat("unix:", PathOf(folder, role, "open"),
                      ",unix:", PathOf(folder, role, "standby"));
}

inline std::unique_ptr<trivet::Node> OpenNode(const std::string& folder,
                                              const std::string& role,
                                              const std::string& mode) {
  trivet::NodeOptions options;
  for (const char* const name : {"bank", "east", "west"})
    options.net.peers[name] = AddressesOf(folder, name);
  options.net.listen = "unix:" + PathOf(folder, role, mode);
  return OrExit(trivet::Node::Open(options));
}

// Across machines, use a postgres:// or etcd:// URL.
inline trivet::ElectedOptions ElectionIn(const std::string& folder,
                                         const std::string& mode) {
  const std::string logs = std::filesystem::absolute(folder + "/logs");
  trivet::ElectedOptions election = {
      "file://" + absl::StrReplaceAll(logs, {{"%", "%25"}, {"?", "%3F"}}),
      mode == "create"};
  // A standby takes over only after the drain, and finishes what is left.
  election.drain_timeout = absl::Milliseconds(500);
  return election;
}

#endif  // TRIVET_EXAMPLES_10_THREE_PROCESSES_CLUSTER_H_
