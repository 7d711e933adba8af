// SPDX-License-Identifier: Apache-2.0
//
// Hosts: the Hosts "a", "b" and "c", whose loop is the test's thread.

#ifndef TRIVET_TESTS_PARTS_EMBED_HOSTS_H_
#define TRIVET_TESTS_PARTS_EMBED_HOSTS_H_

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/parts/embed/nodes_of.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/embed/host.h"
#include "trivet/txn/transaction.h"

namespace trivet::embed {

class Hosts : public NodesOf<Host> {
 public:
  absl::Status Open(const std::string& name) {
    options.name = name;
    auto opened = Host::Open(&store(name), options);
    if (!opened.ok()) return opened.status();
    nodes_[name].host = *std::move(opened);
    return absl::OkStatus();
  }
  void OpenAll() {
    for (const char* name : {"a", "b", "c"})
      ASSERT_EQ(Open(name), absl::OkStatus());
  }

  Awaiter<Host::Results> Start(const std::string& node, const std::string& key,
                               std::vector<Branch> branches,
                               absl::Duration timeout = kPatience / 2) {
    Awaiter<Host::Results> results;
    (*this)[node].CommitAsync(key, std::move(branches), timeout,
                              results.Done());
    return results;
  }

  // Returns the results, each with a semicolon, or the error.
  std::string Finish(Awaiter<Host::Results> pending) {
    const Host::Results results = Await(pending);
    if (!results.ok()) return results.status().ToString();
    std::string text;
    for (const std::string& result : *results) text += result + ";";
    return text;
  }

  std::string Run(const std::string& node, const std::string& key,
                  std::vector<Branch> branches) {
    return Finish(Start(node, key, std::move(branches)));
  }

  std::string Read(const std::string& node, const std::string& row) {
    Awaiter<absl::StatusOr<std::string>> value;
    (*this)[node].TransactAsync(Locally(row + " 0"), kPatience / 2,
                                value.Done());
    return TextOf(Await(value));
  }

  bool Settle() {
    return RunUntil([this] {
      return std::all_of(nodes_.begin(), nodes_.end(), [](const auto& node) {
        if (node.second.host == nullptr) return true;
        const HostStatus status = node.second.host->Status();
        return status.coordinator.unfinished.empty() &&
               status.participant.unfinished.empty();
      });
    });
  }
};

}  // namespace trivet::embed

#endif  // TRIVET_TESTS_PARTS_EMBED_HOSTS_H_
