// SPDX-License-Identifier: Apache-2.0
//
// BoundedLoad with one hot key, and a SharedRing with several readers. Each
// step makes 1,000 calls, so the table's microseconds are nanoseconds a call.

#include <algorithm>
#include <cstddef>
#include <deque>
#include <memory>
#include <shared_mutex>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/locks/contest.h"
#include "bench/parts/parts.h"
#include "trivet/ring/bounded_load.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/shared_ring.h"

namespace trivet::bench {
namespace {

constexpr int kCalls = 1000;

HashRing RingOf(size_t nodes) {
  HashRing::Builder builder;
  for (size_t i = 0; i < nodes; ++i) builder.Add(absl::StrCat("node-", i));
  return Must(builder.Build());
}

// Keeps 25 units on each node.
Contest::Side HotKey(size_t nodes) {
  const auto load = std::make_shared<BoundedLoad>(
      Must(BoundedLoad::Create(RingOf(nodes), 0.25)));
  const auto units = std::make_shared<std::deque<BoundedLoad::Unit>>();
  return Repeated([load, units, nodes] {
    for (int i = 0; i < kCalls; ++i) {
      units->push_back(load->Assign("hot"));
      if (units->size() <= 25 * nodes) continue;
      load->Finish(std::move(units->front()));
      units->pop_front();
    }
  });
}

Contest::Side LeastLoaded(size_t nodes) {
  return Repeated([loads = std::make_shared<std::vector<size_t>>(nodes)] {
    for (int i = 0; i < kCalls; ++i)
      ++*std::min_element(loads->begin(), loads->end());
  });
}

}  // namespace

void ShowRingParts() {
  const HashRing ring = RingOf(100);
  const SharedRing shared(ring);
  std::shared_mutex mutex;
  const Contest::Side by_reader = Repeated([&] {
    SharedRing::Reader reader(shared);
    for (int i = 0; i < kCalls; ++i) (void)reader.get().Lookup("user:42");
  });
  const Contest::Side by_mutex = Repeated([&] {
    for (int i = 0; i < kCalls; ++i) {
      const std::shared_lock<std::shared_mutex> lock(mutex);
      (void)ring.Lookup("user:42");
    }
  });
  std::vector<Contest> contests;
  for (const size_t nodes : {size_t{10}, size_t{1000}}) {
    contests.push_back({absl::StrCat("`BoundedLoad`, ", nodes, " nodes"),
                        "scan for the least load", HotKey(nodes),
                        LeastLoaded(nodes)});
  }
  for (const int threads : {1, 8}) {
    contests.push_back({"`SharedRing::Reader`", "`std::shared_mutex`",
                        by_reader, by_mutex, threads});
  }
  Hold(contests);
}

}  // namespace trivet::bench
