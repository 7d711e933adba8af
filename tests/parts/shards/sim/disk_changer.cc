// SPDX-License-Identifier: Apache-2.0

#include "tests/parts/shards/sim/disk_changer.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "src/internal/shard_mark_key.h"
#include "src/parts/shards/table/node_format.h"
#include "trivet/host/versioned_store.h"

namespace trivet {

void DiskChanger::Run() {
  for (uint64_t step = 0; step < 150; ++step) {
    sim_.RunFor(absl::Milliseconds(sim_.Draw("gap", step) % 1000));
    RestartAll();
    // The same node comes up several times in a row.
    const std::string& id = ids_[sim_.Draw("node", step / 10) % ids_.size()];
    std::vector<Image>& shelf = shelves_[id];
    const uint64_t action = sim_.Draw("action", step) % 32;
    const uint64_t pick = sim_.Draw("image", step);
    if (action < 4) {
      shelf.push_back({Current(id).data, Current(id).local, ++serials_, true});
    } else if (action == 4) {
      Accept(id);
    } else if (action < 9) {
      sim_.FindHost(id)->Crash();
    } else if (action == 9 && ids_[pick % ids_.size()] != id) {
      Image clone = Current(ids_[pick % ids_.size()]);
      clone.serial = ++serials_;
      clone.is_backup = true;  // It is one if it came from this node.
      Mount(id, clone);
    } else if (action < 17) {
      Mount(id, pick % 3 < shelf.size() ? shelf[shelf.size() - 1 - pick % 3]
                                        : Image{{}, {}, ++serials_});
    } else if (action == 17 && pick % 2 == 0) {
      AcceptInHaste(id);
    }
  }
}

void DiskChanger::Repair() {
  for (const std::string& id : ids_) {
    if (internal::DecodeDiskCounter(Current(id).local[internal::kLocalMarkKey])
            ->id != id)
      Mount(id, {{}, {}, ++serials_});
  }
  RestartAll();
  for (const std::string& id : ids_) {
    sim_.RunFor(absl::Seconds(15));
    if (audit_.NeedsAcceptance(id)) Accept(id);
  }
}

DiskChanger::Image DiskChanger::Current(const std::string& id) {
  return {audit_.disks[id], cluster_.locals[id], audit_.mounted[id]};
}

void DiskChanger::Mount(const std::string& id, Image next) {
  // The documented limit: a backup from the latest round cannot be noticed.
  const internal::DiskCounter mark =
      *internal::DecodeDiskCounter(next.local[internal::kLocalMarkKey]);
  if (next.is_backup && mark.id == id &&
      mark.count >= internal::DecodeDiskCounter(audit_.MarkOf(id))->count)
    return;
  sim_.FindHost(id)->Crash();
  std::vector<Image>& shelf = shelves_[id];
  for (auto at = shelf.begin(); at != shelf.end();)
    at = at->serial == next.serial ? shelf.erase(at) : at + 1;
  shelf.push_back(Current(id));
  audit_.disks[id] = std::move(next.data);
  cluster_.locals[id] = next.local;
  audit_.Mount(id, next.serial);
}

// Skips the checks of ShardRouter::AcceptDisk, as if its write came late.
void DiskChanger::Accept(const std::string& id) {
  VersionedValue& stored = audit_.MarkOf(id);
  internal::DiskCounter mark = *internal::DecodeDiskCounter(stored);
  mark.is_accepted = true;
  stored = {internal::EncodeDiskCounter(mark), stored.version + 1};
  audit_.accepted.insert(id);
  ++audit_.counters["disks accepted"];
}

// Accepts an empty disk while the good copies are alive, but too slow to strike
// its node.
void DiskChanger::AcceptInHaste(const std::string& id) {
  const absl::Duration ttl = cluster_.options.ttl;
  Mount(id, {{}, {}, ++serials_});
  RestartAll();
  sim_.RunFor(ttl * 0.9);
  for (const std::string& other : ids_) {
    if (other != id) sim_.FindHost(other)->Pause(ttl);
  }
  sim_.RunFor(ttl * 0.4);
  Accept(id);
  sim_.RunFor(ttl * 0.6);
}

void DiskChanger::RestartAll() {
  for (const std::string& id : ids_) sim_.FindHost(id)->Restart();
}

}  // namespace trivet
