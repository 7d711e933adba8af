// SPDX-License-Identifier: Apache-2.0
//
// The formats of Partitions: the names of its locks, the label in which each
// process states its number of partitions, and the assignment of partitions to
// processes. Processes meet only through these formats, and nothing would
// notice one that used others, so the formats must never change.

#ifndef TRIVET_SRC_PARTS_LOCKS_PARTITION_FORMAT_H_
#define TRIVET_SRC_PARTS_LOCKS_PARTITION_FORMAT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/lock/backend_checks.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// A lock's name is one of these prefixes, followed by a number. There is one
// lock for each partition. Each live process also holds one numbered lock,
// called its process slot.
inline std::string PartitionPrefix(const std::string& name) {
  return name + ".partition.";
}
inline std::string ProcessSlotPrefix(const std::string& name) {
  return name + ".process.";
}

// The process in slot N holds this lock, with N appended, while its work fails.
inline std::string FailingSlotPrefix(const std::string& name) {
  return name + ".failing.";
}

inline constexpr char kAfterPartitionCount[] = " partitions: ";

// Returns a process's label, such as "16 partitions: HOST:PID". The process
// stores the label as the LeaseKey::owner of its slot's lease.
inline std::string ProcessLabel(int count, const std::string& owner) {
  return absl::StrCat(count, kAfterPartitionCount, owner)
      .substr(0, kLeaseFieldMax);
}

// A process may take a slot for a moment, only to erase a dead process's
// expired lease from the store. It then puts this number of partitions in its
// label, so that other processes do not count the slot as a live process.
inline constexpr int kCountOfEraser = 0;

inline std::optional<int> CountOfProcessLabel(const std::string& label) {
  const size_t end = label.find(kAfterPartitionCount);
  int count = 0;
  if (end == std::string::npos ||
      !absl::SimpleAtoi(label.substr(0, end), &count))
    return std::nullopt;
  return count;
}

// Returns, for each partition, the slot of the process that should own it. It
// uses rendezvous hashing, limited so that the processes' numbers of partitions
// differ by at most one. REQUIRES: `slots` is not empty.
inline std::vector<int> AssignPartitions(const std::set<int>& slots,
                                         int count) {
  const auto size = static_cast<size_t>(count);
  std::vector<std::tuple<uint64_t, size_t, int>> bids;
  bids.reserve(size * slots.size());
  for (size_t partition = 0; partition < size; ++partition) {
    for (const int slot : slots) {
      // This is the SplitMix64 hash. It is written out here, because the result
      // must never change between releases.
      uint64_t x = ((static_cast<uint64_t>(slot) << 32) + partition + 1) *
                   0x9E3779B97F4A7C15;
      x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9;
      x = (x ^ (x >> 27)) * 0x94D049BB133111EB;
      bids.emplace_back(x ^ (x >> 31), partition, slot);
    }
  }
  std::sort(bids.begin(), bids.end());
  const size_t quota = size / slots.size();
  size_t extras = size % slots.size();
  std::vector<int> owners(size, -1);
  std::map<int, size_t> loads;
  for (const auto& [score, partition, slot] : bids) {
    if (owners[partition] >= 0 || loads[slot] >= quota + (extras > 0 ? 1 : 0))
      continue;
    owners[partition] = slot;
    if (++loads[slot] > quota) --extras;
  }
  return owners;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_LOCKS_PARTITION_FORMAT_H_
