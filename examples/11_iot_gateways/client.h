// SPDX-License-Identifier: Apache-2.0
//
// ClusterClient: sends each request to the leader of its key. Thread-safe.

#ifndef TRIVET_EXAMPLES_11_IOT_GATEWAYS_CLIENT_H_
#define TRIVET_EXAMPLES_11_IOT_GATEWAYS_CLIENT_H_

#include <algorithm>
#include <future>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "cluster.h"
#include "row.h"
#include "rpc.h"
#include "trivet/shards.h"

class ClusterClient {
 public:
  explicit ClusterClient(const Cluster& cluster)
      : cluster_(cluster),
        store_(trivet::OpenVersionedStore(cluster.url).value()),
        router_(store_.get(), cluster.table()) {}

  // Retries for up to a minute.
  Reply Ask(const std::string& verb, const std::string& key,
            const std::string& text) {
    if (key.empty() || key.find_first_of(" \t\n\v\f\r") != std::string::npos)
      return absl::InvalidArgumentError("key \"" + key + "\" must be one word");
    const absl::Time end = absl::Now() + absl::Minutes(1);
    for (auto pause = absl::Milliseconds(1);;
         pause = std::min(2 * pause, absl::Milliseconds(200))) {
      const auto [node, seen] = router_.Find(key);
      Reply reply =
          node.empty()
              ? absl::UnavailableError(
                    "the key has no leader; see `trivet shards status`")
              : Rpc(cluster_.ClientAddress(node),
                    absl::StrCat(verb, " ", seen, " ", key, " ", text));
      if (!absl::IsUnavailable(reply.status()) &&
          !absl::IsFailedPrecondition(reply.status()))
        return reply;
      if (absl::Now() > end)
        return router_.Health().ok() ? reply.status() : router_.Health();
      if (cancelled_.wait_for(absl::ToChronoMilliseconds(pause)) ==
          std::future_status::ready)
        return reply;
      router_.Refresh(trivet::kFuture).wait();
    }
  }

  // Ends all retries, for a shutdown. Call it at most once.
  void Cancel() { cancel_.set_value(); }

  trivet::ShardRouter& router() { return router_; }

 private:
  const Cluster cluster_;
  const std::unique_ptr<trivet::VersionedStore> store_;
  trivet::ShardRouter router_;
  std::promise<void> cancel_;
  const std::shared_future<void> cancelled_ = cancel_.get_future();
};

#endif  // TRIVET_EXAMPLES_11_IOT_GATEWAYS_CLIENT_H_
