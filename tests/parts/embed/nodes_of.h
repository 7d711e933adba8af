// SPDX-License-Identifier: Apache-2.0
//
// NodesOf: Hosts or Clusters, whose loop is the test's thread.

#ifndef TRIVET_TESTS_PARTS_EMBED_NODES_OF_H_
#define TRIVET_TESTS_PARTS_EMBED_NODES_OF_H_

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "tests/parts/embed/test_store.h"
#include "tests/support/real_time.h"
#include "trivet/parts/embed/host.h"

namespace trivet::embed {

template <typename Kind>
class NodesOf {
 public:
  struct Node {
    TestStore store;
    std::unique_ptr<Kind> host;
  };

  NodesOf() {
    options.work = AddToRows;
    options.storage.event_log = warnings.log();
    options.wake = [this] {
      const std::scoped_lock lock(mu_);
      is_woken_ = true;
      woken_.notify_one();
    };
    options.send = [this](const std::string& to, const std::string& bytes) {
      EXPECT_TRUE(is_polling_);
      ++sent_to[to];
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

  void Close(const std::string& name) { nodes_[name].host = nullptr; }
  void CutPower(const std::string& name) {
    store(name).last_sync = 0;
    Close(name);
    store(name).last_sync = SIZE_MAX;
  }

  Kind& operator[](const std::string& name) { return *nodes_[name].host; }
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

  Warnings warnings;
  HostOptions options;
  std::map<std::string, int> sent_to;
  // How often a message arrives.
  std::function<int(const std::string& to, const std::string& bytes)> copies =
      [](const std::string&, const std::string&) { return 1; };

 private:
  std::mutex mu_;
  std::condition_variable woken_;
  bool is_woken_ = false;
  bool is_polling_ = false;

 protected:
  std::map<std::string, Node> nodes_;
};

}  // namespace trivet::embed

#endif  // TRIVET_TESTS_PARTS_EMBED_NODES_OF_H_
