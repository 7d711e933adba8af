// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_sweeper.h"

#include <cstdint>
#include <string>
#include <string_view>

#include "src/adapters/zookeeper/zookeeper_request.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void ZooKeeperSweeper::PassTime(MonotonicTime now) {
  now_ = now;
  while (!nodes_.empty() && nodes_.front().idle_at <= now) {
    const std::string path = nodes_.front().path;
    index_.erase(path);
    nodes_.pop_front();
    requests_->push_back(
        {ZooKeeperRequest::Kind::kRead, path, "",
         [this, path](const ZooKeeperResponse& node) { OnRead(path, node); }});
  }
}

MonotonicTime ZooKeeperSweeper::NextWakeup() const {
  return nodes_.empty() ? MonotonicTime::InfiniteFuture()
                        : nodes_.front().idle_at;
}

void ZooKeeperSweeper::Use(std::string_view path) {
  for (; path.size() > base_size_; path = path.substr(0, path.rfind('/'))) {
    const auto known = index_.find(path);
    if (known == index_.end()) {
      const auto node = nodes_.insert(
          nodes_.end(), Node{std::string(path), now_ + kIdleTime});
      index_.emplace(node->path, node);
    } else {
      known->second->idle_at = now_ + kIdleTime;
      nodes_.splice(nodes_.end(), nodes_, known->second);
    }
  }
}

bool ZooKeeperSweeper::IsUncontended(std::string_view path) const {
  const auto known = index_.find(path);
  return known != index_.end() && known->second->is_uncontended;
}

void ZooKeeperSweeper::RecordEntry(std::string_view path, uint32_t number,
                                   bool is_first) {
  const auto known = index_.find(path);
  if (known == index_.end()) return;
  Node& node = *known->second;
  node.is_uncontended = is_first && number == node.next_number;
  node.next_number = number + 1;
}

void ZooKeeperSweeper::Clear() {
  index_.clear();
  nodes_.clear();
}

// The server refuses the deletion if the node has got a child meanwhile.
void ZooKeeperSweeper::OnRead(const std::string& path,
                              const ZooKeeperResponse& node) {
  if (node.text != kContainerMark || node.has_children || IsRecent(path))
    return;
  requests_->push_back({ZooKeeperRequest::Kind::kDelete, path, "",
                        [this, parent = path.substr(0, path.rfind('/'))](
                            const ZooKeeperResponse& deleted) {
                          if (deleted.status.ok())
                            Use(parent);  // It may be empty now.
                        }});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
