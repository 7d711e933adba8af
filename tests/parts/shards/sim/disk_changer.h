// SPDX-License-Identifier: Apache-2.0
//
// DiskChanger: an operator who restarts nodes with empty disks, backups,
// earlier disks and disks of other nodes, and who accepts disks without
// looking.

#ifndef TRIVET_TESTS_PARTS_SHARDS_SIM_DISK_CHANGER_H_
#define TRIVET_TESTS_PARTS_SHARDS_SIM_DISK_CHANGER_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/parts/shards/sim/audit.h"
#include "tests/parts/shards/sim/service.h"
#include "trivet/testing/simulation.h"

namespace trivet {

class DiskChanger {
 public:
  DiskChanger(SimCluster* cluster, testing::Simulation* sim,
              std::vector<std::string> ids)
      : cluster_(*cluster), sim_(*sim), ids_(std::move(ids)) {}

  void Run();
  // Empties the disks that belong to other nodes, and accepts a disk wherever
  // no good copy of a shard is left.
  void Repair();

 private:
  struct Image {
    Disk data;
    LocalValues local;
    uint64_t serial = 0;
    bool is_backup = false;
  };

  Image Current(const std::string& id);
  void Mount(const std::string& id, Image next);
  void Accept(const std::string& id);
  void AcceptInHaste(const std::string& id);
  void RestartAll();

  SimCluster& cluster_;
  ShardAudit& audit_ = cluster_.audit;
  testing::Simulation& sim_;
  const std::vector<std::string> ids_;
  std::map<std::string, std::vector<Image>> shelves_;  // By node.
  uint64_t serials_ = 0;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_SHARDS_SIM_DISK_CHANGER_H_
