// SPDX-License-Identifier: Apache-2.0
//
// The measurements behind the table of `dev.sh bench`. Every contestant does a
// whole lookup: it hashes a new 16-byte key and finds the owner, and the
// benchmark reads a field of that node.
//
//   CONTESTANT/MODE/nodes:N/vnodes:160     MODE: throughput, latency, cold

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "bench/peers.h"
#include "bench/workload.h"
#include "benchmark/benchmark.h"
#include "trivet/ring/hash_ring.h"
#include "trivet/ring/placement.h"

#ifdef TRIVET_BENCH_LIBMEMCACHED
#include "bench/libmemcached.h"
#endif

namespace trivet::bench {
namespace {

template <HashRing (*Make)(const Size&)>
struct TrivetRing : HashRing {
  explicit TrivetRing(const Size& size) : HashRing(Make(size)) {}
};

// A search from peers.h with trivet's hash function, both inlined.
template <typename Search>
struct SearchRing {
  explicit SearchRing(const Size& size)
      : search(size), nodes(Members(size.nodes)) {}
  const RingNode& Lookup(std::string_view key) const {
    return nodes[search.OwnerOf(HashOf(key))];
  }

  Search search;
  std::vector<RingNode> nodes;
};

// Refills the caches, which the previous contestant has used.
template <typename Ring>
const Ring& WarmRing(const benchmark::State& state) {
  const Ring& ring = Prepare<Ring>(SizeOf(state)).ring;
  FreshKeys keys;
  for (size_t i = 0; i < SizeOf(state).points() / 4; ++i) {
    Use(ring.Lookup(keys.Next()).weight);
  }
  return ring;
}

// The next key depends on this answer, so the processor cannot overlap lookups.
template <typename Ring>
void DependentLookup(const Ring& ring, FreshKeys& keys) {
  const uint32_t weight = ring.Lookup(keys.Next()).weight;
  keys.i += weight;
}

// Reads a buffer of four times the size of the largest cache.
void EvictCaches() {
  static const std::vector<char> buffer = [] {
    const auto& caches = benchmark::CPUInfo::Get().caches;
    const int largest = caches.empty() ? 64 << 20 : caches.back().size;
    return std::vector<char>(4 * static_cast<size_t>(largest), 1);
  }();
  for (size_t at = 0; at < buffer.size(); at += 64) Use(buffer[at]);
}

template <typename Ring>
void Throughput(benchmark::State& state) {
  const Ring& ring = WarmRing<Ring>(state);
  FreshKeys keys;
  for ([[maybe_unused]] auto step : state) Use(ring.Lookup(keys.Next()).weight);
}

template <typename Ring>
void Latency(benchmark::State& state) {
  const Ring& ring = WarmRing<Ring>(state);
  FreshKeys keys;
  for ([[maybe_unused]] auto step : state) DependentLookup(ring, keys);
}

// The mean latency of the first lookups after the caches were emptied. There
// are several because reading the clock takes as long as a warm lookup.
template <typename Ring>
void Cold(benchmark::State& state) {
  using Clock = std::chrono::steady_clock;
  constexpr int kLookups = 8;
  const Ring& ring = Prepare<Ring>(SizeOf(state)).ring;
  FreshKeys keys;
  for ([[maybe_unused]] auto step : state) {
    EvictCaches();
    Use(Clock::now().time_since_epoch().count());  // Loads the clock's code.
    const Clock::time_point start = Clock::now();
    for (int i = 0; i < kLookups; ++i) DependentLookup(ring, keys);
    Use(keys.i);
    const std::chrono::duration<double> elapsed = Clock::now() - start;
    state.SetIterationTime(elapsed.count() / kLookups);
  }
}

// Google Benchmark owns what RegisterBenchmark allocates.
// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks)
template <typename Ring>
void Register(const std::string& name, const std::vector<int64_t>& nodes) {
  const auto add = [&](const char* mode, void (*run)(benchmark::State&)) {
    return benchmark::RegisterBenchmark((name + mode).c_str(), run)
        ->ArgNames({"nodes", "vnodes"})
        ->ArgsProduct({nodes, {160}});
  };
  add("/throughput", Throughput<Ring>);
  add("/latency", Latency<Ring>);
  add("/cold", Cold<Ring>)->Iterations(4)->UseManualTime();
}

const bool registered = [] {
  Register<TrivetRing<RingOf>>("trivet", {90, 1000, 10000});
  Register<SearchRing<SortedVector>>("lower_bound", {1000});
  Register<SearchRing<BranchFree>>("branch_free", {90, 1000, 10000});
#ifdef TRIVET_BENCH_LIBMEMCACHED
  Register<Libmemcached>("libmemcached", {90});
  Register<TrivetRing<RingLikeLibmemcached>>("trivet_ketama", {90});
#endif
  return true;
}();
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

}  // namespace
}  // namespace trivet::bench
