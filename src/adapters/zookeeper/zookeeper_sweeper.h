// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperSweeper: remembers the lock nodes that this client has used lately,
// and deletes those that are then empty.
//
// The server removes empty containers too, but by default at most 167 a second.
// It still removes those that a client leaves when it ends or is disconnected.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_SWEEPER_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_SWEEPER_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// The data of the containers that trivet creates; a stored format. A client
// cannot otherwise tell them from persistent nodes, on which kazoo relies.
inline constexpr char kContainerMark[] = "trivet container";

class TRIVET_EXPORT ZooKeeperSweeper {
 public:
  // A node stays this long after its last use, so a busy lock keeps its node.
  static constexpr absl::Duration kIdleTime = absl::Seconds(2);

  // Appends to `requests`, which must outlive it.
  ZooKeeperSweeper(std::string_view base,
                   std::vector<ZooKeeperRequest>* requests)
      : base_size_(base.size()), requests_(requests) {}
  ZooKeeperSweeper(const ZooKeeperSweeper&) = delete;
  ZooKeeperSweeper& operator=(const ZooKeeperSweeper&) = delete;

  // Call this before every other method, and at NextWakeup.
  void PassTime(MonotonicTime now);
  MonotonicTime NextWakeup() const;

  // Records a use of the node, and of its ancestors below the base.
  void Use(std::string_view path);

  // Whether the node was used lately, and so probably exists.
  bool IsRecent(std::string_view path) const { return index_.count(path) > 0; }

  // Whether the node was used lately, its last two entries were this client's
  // own as far as the client knows, and the later entry got the lock at once.
  bool IsUncontended(std::string_view path) const;
  void RecordEntry(std::string_view path, uint32_t number, bool is_first);

  // Leaves all nodes to the server.
  void Clear();

 private:
  struct Node {
    std::string path;
    MonotonicTime idle_at;
    uint32_t next_number = 0;
    bool is_uncontended = false;
  };

  void OnRead(const std::string& path, const ZooKeeperResponse& node);

  const size_t base_size_;
  std::vector<ZooKeeperRequest>* const requests_;
  MonotonicTime now_;
  std::list<Node> nodes_;  // In the order of `idle_at`.
  std::map<std::string_view, std::list<Node>::iterator> index_;  // By path.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_SWEEPER_H_
