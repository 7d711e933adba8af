// SPDX-License-Identifier: Apache-2.0
//
// Hosts: the Hosts "a", "b" and "c", whose loop is the test's thread.

#ifndef TRIVET_TESTS_EMBED_HOSTS_H_
#define TRIVET_TESTS_EMBED_HOSTS_H_

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/embed/host.h"
#include "trivet/txn/transaction.h"

namespace trivet {
namespace embed {

class Hosts {
 public:
  struct Node {
    TestStore store;
    std::unique_ptr<Host> host;
  };

  Hosts() {
    options.work = AddToRows;
    options.storage.event_log = warnings.log();
    options.wake = [this] {
      const std::scoped_lock lock(mu_);
      is_woken_ = true;
      woken_.notify_one();
    };
    options.send = [this](const std::string& to, const std::string& bytes) {
      EXPECT_TRUE(is_polling_);
      const auto found = nodes_.find(to);
      if (found == nodes_.end() || found->second.host == nullptr) return;
      for (int i = copies(to, bytes); i > 0; --i)
        EXPECT_TRUE(found->second.host->Deliver(bytes));
    };
  }

  void Hurry() {
    options.coordinator.resend_min = options.participant.inquire_min =
        absl::Milliseconds(10);
    options.coordinator.resend_max = options.participant.inquire_max =
        options.participant.apply_retry_max = absl::Milliseconds(100);
  }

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
  void Close(const std::string& name) { nodes_[name].host = nullptr; }
  void CutPower(const std::string& name) {
    store(name).last_sync = 0;
    Close(name);
    store(name).last_sync = SIZE_MAX;
  }

  Host& operator[](const std::string& name) { return *nodes_[name].host; }
  TestStore& store(const std::string& name) { return nodes_[name].store; }

  // Polls only after a wake-up, so a lost one fails the test.
  bool RunUntil(absl::FunctionRef<bool()> goal) {
    const auto end =
        std::chrono::steady_clock::now() + absl::ToChronoSeconds(kPatience);
    while (!goal()) {
      if (std::chrono::steady_clock::now() > end) {
        ADD_FAILURE() << "polled in vain\n" << warnings.Text();
        return false;
      }
      std::unique_lock lock(mu_);
      if (!woken_.wait_for(lock, std::chrono::milliseconds(5),
                           [this] { return std::exchange(is_woken_, false); }))
        continue;
      lock.unlock();
      is_polling_ = true;
      for (auto& [name, node] : nodes_) {
        if (node.host != nullptr) node.host->Poll();
      }
      is_polling_ = false;
    }
    return true;
  }

  template <typename T>
  T Await(Awaiter<T>& result) {
    RunUntil([&] { return result.IsReady(); });
    return result.Wait(absl::ZeroDuration());
  }

  Awaiter<Host::Results> Start(const std::string& node, const std::string& key,
                               std::vector<Branch> branches,
                               absl::Duration timeout = kPatience / 2) {
    Awaiter<Host::Results> results;
    (*this)[node].RunOnceAsync(key, std::move(branches), timeout,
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

  Warnings warnings;
  HostOptions options;
  // How often a message arrives.
  std::function<int(const std::string& to, const std::string& bytes)> copies =
      [](const std::string&, const std::string&) { return 1; };

 private:
  std::mutex mu_;
  std::condition_variable woken_;
  bool is_woken_ = false;
  bool is_polling_ = false;
  std::map<std::string, Node> nodes_;
};

}  // namespace embed
}  // namespace trivet

#endif  // TRIVET_TESTS_EMBED_HOSTS_H_
