// SPDX-License-Identifier: Apache-2.0
//
// ShardRouter: finds the node that leads a key's shard. For clients.
//
//   ShardRouter router(&registers, "shards");
//   const absl::Status read = router.Refresh(kFuture).get();
//   const ShardRouter::Route route = router.Find("key");
//   // Send the request and route.seen to route.node. Refresh after an error.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SHARDS_SHARD_ROUTER_H_
#define TRIVET_SHARDS_SHARD_ROUTER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"
#include "trivet/shards/shard_host.h"

namespace trivet {
inline namespace v0_1 {

// A summary of the table, for operators.
struct ShardReport {
  struct Member {
    std::string id;
    uint32_t weight = 0;
    bool is_live = false;
    size_t copies = 0;
    size_t leads = 0;
  };
  struct Move {
    ShardId shard = 0;
    std::string from;
    std::string to;
  };

  uint64_t version = 0;  // 0: no table has been read.
  size_t shards = 0;
  size_t replicas = 0;
  std::vector<Member> nodes;
  std::vector<Move> moves;
  std::map<ShardId, size_t> short_of_copies;  // With their live copies.
};

class TRIVET_EXPORT ShardRouter {
 public:
  struct Route {
    std::string node;  // Empty before the first Refresh, or if there is none.
    uint64_t seen = 0;
  };

  // Reads nothing yet. `store` must outlive the router.
  ShardRouter(VersionedStore* store, std::string table);

  // These use the table that was read last.
  Route Find(std::string_view key) const;
  ShardReport Report() const;

  // Reads the table; concurrent calls share one read. `done` runs where the
  // store's callbacks do, even after the router is destroyed. After an error,
  // the previous table stays in use.
  void Refresh(absl::AnyInvocable<void() &&> done);

  // Returns a future or an awaitable of Health; see trivet/host/completion.h.
  template <typename Completion,
            typename = typename Completion::IsCompletionToken>
  auto Refresh(const Completion& token) {
    return token.template Start<absl::Status>(
        [self = *this](auto done) mutable {
          self.Refresh([self, done = std::move(done)]() mutable {
            std::move(done)(self.Health());
          });
        });
  }

  // The result of the latest Refresh. kNotFound: there is no table.
  absl::Status Health() const;

 private:
  struct State;
  std::shared_ptr<State> state_;  // Shared by copies of the router.
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SHARDS_SHARD_ROUTER_H_
