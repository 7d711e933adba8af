// SPDX-License-Identifier: Apache-2.0
//
// The measurements behind the tables of `dev.sh bench`. Every contestant does a
// whole lookup: it reads a key from memory, hashes it and finds the owner.
//
//   CONTESTANT/MODE/nodes:N/vnodes:160/shortest:BYTES/longest:BYTES
//
// MODE is throughput, latency or cold.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "bench/peers.h"
#include "bench/workload.h"
#include "benchmark/benchmark.h"
#include "trivet/ring/hash_ring.h"

#ifdef TRIVET_BENCH_LIBMEMCACHED
#include "bench/libmemcached.h"
#include "trivet/ring/placement.h"
#endif

namespace trivet::bench {
namespace {

constexpr size_t kBatch = 64;

// kHot keys of random bytes, one after the other in memory. Their lengths are
// uniformly random, and too many for a branch predictor to learn.
struct StoredKeys {
  StoredKeys(uint64_t shortest, uint64_t longest) : bytes(kHot * longest) {
    for (size_t i = 0; i < bytes.size(); ++i)
      bytes[i] = static_cast<char>(Mix(i));
    const char* at = bytes.data();
    for (size_t i = 0; i < kHot; ++i) {
      keys.emplace_back(at, shortest + Mix(~i) % (longest - shortest + 1));
      at += keys.back().size();
    }
  }

  std::vector<char> bytes;
  std::vector<std::string_view> keys;
};

const std::string_view* KeysOf(const benchmark::State& state) {
  static std::map<std::pair<int64_t, int64_t>, StoredKeys> all;
  const std::pair lengths(state.range(2), state.range(3));
  return all.try_emplace(lengths, lengths.first, lengths.second)
      .first->second.keys.data();
}

template <HashRing (*Make)(const Size&)>
struct TrivetRing : HashRing {
  explicit TrivetRing(const Size& size) : HashRing(Make(size)) {}
};

// A search from peers.h with trivet's hash function, both inlined.
template <typename Search>
struct SearchRing : Search {
  using Search::Search;
  [[gnu::always_inline, gnu::flatten]] NodeIndex LookupIndex(
      std::string_view key) const {
    return this->OwnerOf(HashOf(key));
  }
};

// Refills the caches, which the previous contestant has used.
template <typename Ring>
const Ring& WarmRing(const benchmark::State& state) {
  const Ring& ring = Prepare<Ring>(SizeOf(state)).ring;
  const std::string_view* const keys = KeysOf(state);
  for (size_t i = 0; i < kHot; ++i) Use(ring.LookupIndex(keys[i]));
  return ring;
}

// Returns the number of the next key. It depends on this answer, so the
// processor cannot overlap lookups.
template <typename Ring>
size_t DependentLookup(const Ring& ring, const std::string_view* keys,
                       size_t i) {
  return i + 1 + (ring.LookupIndex(keys[i % kHot]) >> 31);  // Adds zero.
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
  const std::string_view* const keys = KeysOf(state);
  for (size_t at = 0; state.KeepRunningBatch(kBatch); at = (at + kBatch) % kHot)
    for (size_t i = at; i < at + kBatch; ++i) Use(ring.LookupIndex(keys[i]));
}

template <typename Ring>
void Batches(benchmark::State& state) {
  const Ring& ring = WarmRing<Ring>(state);
  const std::string_view* const keys = KeysOf(state);
  std::array<NodeIndex, kBatch> owners;
  for (size_t at = 0; state.KeepRunningBatch(kBatch); at = (at + kBatch) % kHot)
    ring.LookupBatch({keys + at, kBatch}, absl::MakeSpan(owners));
}

template <typename Ring>
void Latency(benchmark::State& state) {
  const Ring& ring = WarmRing<Ring>(state);
  const std::string_view* const keys = KeysOf(state);
  size_t i = 0;
  for ([[maybe_unused]] auto step : state) i = DependentLookup(ring, keys, i);
  Use(i);
}

// The mean latency of the first lookups after the caches were emptied. There
// are several because reading the clock takes as long as a warm lookup.
template <typename Ring>
void Cold(benchmark::State& state) {
  using Clock = std::chrono::steady_clock;
  constexpr int kLookups = 8;
  const Ring& ring = Prepare<Ring>(SizeOf(state)).ring;
  const std::string_view* const keys = KeysOf(state);
  size_t next = 0;
  for ([[maybe_unused]] auto step : state) {
    EvictCaches();
    // A service has just received or built its key.
    for (size_t i = next; i < next + kLookups; ++i) Use(HashOf(keys[i % kHot]));
    Use(Clock::now().time_since_epoch().count());  // Loads the clock's code.
    const Clock::time_point start = Clock::now();
    for (int i = 0; i < kLookups; ++i) next = DependentLookup(ring, keys, next);
    Use(next);
    const std::chrono::duration<double> elapsed = Clock::now() - start;
    state.SetIterationTime(elapsed.count() / kLookups);
  }
}

// Google Benchmark owns what RegisterBenchmark allocates.
// NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks)
Benchmark* Add(const std::string& name, void (*run)(benchmark::State&),
               const std::vector<int64_t>& nodes, bool only_36_bytes = false) {
  Benchmark* const row = benchmark::RegisterBenchmark(name.c_str(), run);
  row->ArgNames({"nodes", "vnodes", "shortest", "longest"});
  for (const int64_t count : nodes) {
    row->Args({count, 160, 36, 36});
    if (only_36_bytes) continue;
    row->Args({count, 160, 8, 48});
    if (count == 90) row->Args({90, 160, 16, 16})->Args({90, 160, 40, 120});
  }
  return row;
}

template <typename Ring>
void Register(const std::string& name, const std::vector<int64_t>& nodes) {
  Add(name + "/throughput", Throughput<Ring>, nodes);
  Add(name + "/latency", Latency<Ring>, nodes, true);
  Add(name + "/cold", Cold<Ring>, nodes, true)->Iterations(4)->UseManualTime();
}

const bool registered = [] {
  Register<TrivetRing<RingOf>>("trivet", {90, 1000, 10000});
  Add("batch/throughput", Batches<TrivetRing<RingOf>>, {90, 1000, 10000});
  Add("limit/throughput", Throughput<SearchRing<Limit>>, {90});
  Register<SearchRing<SortedVector>>("lower_bound", {1000});
  Register<SearchRing<BranchFree>>("branch_free", {1000, 10000});
#ifdef TRIVET_BENCH_LIBMEMCACHED
  using Ketama = TrivetRing<RingLikeLibmemcached<>>;
  using KetamaFnv = TrivetRing<RingLikeLibmemcached<KeyHash::kFnv1a64>>;
  Register<Libmemcached>("libmemcached", {90});
  Register<Ketama>("ketama", {90});
  Add("ketama_batch/throughput", Batches<Ketama>, {90});
  Register<LibmemcachedFnv>("libmemcached_fnv", {90});
  Register<KetamaFnv>("ketama_fnv", {90});
  Add("ketama_fnv_batch/throughput", Batches<KetamaFnv>, {90});
#endif
  return true;
}();
// NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

}  // namespace
}  // namespace trivet::bench
