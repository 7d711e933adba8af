// SPDX-License-Identifier: Apache-2.0
//
// A Cluster keeps these structs in each node's store, beside the NodeTable. So
// their encoding is an on-disk format.

#ifndef TRIVET_SRC_PARTS_CLUSTER_STORE_ENTRIES_H_
#define TRIVET_SRC_PARTS_CLUSTER_STORE_ENTRIES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "src/parts/cluster/messages.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::cluster {

// A Receipt records the payloads and results that a request had in one *group*
// (the unit of placement), so that a retry with the same idempotency key gets
// the same results.
struct Receipt {
  std::vector<std::string> work;
  std::vector<std::string> results;
  // The meaning depends on where the receipt is. In a store, this is the time
  // of the commit, on that store's clock. On the way to another node, it is the
  // receipt's age, because the clocks of different stores are unrelated. In a
  // prepared branch, it is also the age.
  uint64_t time = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.work, self.results, self.time);
  }
};

// A Refusal records that the handler has rejected a request. It is stored
// inside a Receipt, as the only element of Receipt::results. Receipt::work is
// then empty.
struct Refusal {
  std::vector<std::string> work;
  absl::StatusCode code = absl::StatusCode::kFailedPrecondition;
  std::string reason;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.work, self.code, self.reason);
  }
};

// Progress records how far this node has come in the current stage of a
// membership change. The node first *sweeps* its store, which means that it
// scans for rows that other nodes own. If rows must move, a second scan then
// copies them to their new owners.
struct Progress {
  // True if the rows in this store that other nodes own are only copies, so
  // that the sweep may delete them (N4).
  bool has_copies = false;

  // The sweep and the copying scan resume at these keys. An empty key means
  // that the scan has ended.
  std::string sweep_from = {};
  std::string copy_from = {};
  // When a row changes and must therefore be copied, the node stores an entry
  // called a *mark*. All marks are stored at or after this key, so the search
  // for marks starts here.
  std::string marks_from = {};

  uint64_t last_page = 0;
  PageNumbers sent = {};
  PageNumbers received = {};
  uint64_t scanned = 0;
  uint64_t copied = 0;

  template <typename Self, typename Visit>
  static void Fields(Self& self, Visit& visit) {
    visit(self.has_copies, self.sweep_from, self.copy_from, self.marks_from,
          self.last_page, self.sent, self.received, self.scanned, self.copied);
  }
};

// Each of trivet's own keys starts with the reserved prefix and one letter. The
// letter is a value of the enum Table, and gives the kind of the entry.
inline constexpr size_t kTableKeySize =
    KeyValueStore::kReservedPrefix.size() + 1;

inline bool IsIn(Table table, std::string_view key) {
  return key.size() >= kTableKeySize && IsOwnKey(key) &&
         key[kTableKeySize - 1] == static_cast<char>(table);
}

}  // namespace embed::cluster
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_CLUSTER_STORE_ENTRIES_H_
