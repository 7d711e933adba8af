// SPDX-License-Identifier: Apache-2.0
//
// EtcdClusterChoice: decides which cluster is meant if the listed endpoints are
// not all in one. Clients that chose at random would not exclude each other.
//
// A majority of the endpoints decides. A new client that reaches no majority
// takes the cluster from which it has the most answers. Once chosen, a cluster
// is replaced only by a majority, as after a restore from a backup.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_ETCD_ETCD_CLUSTER_CHOICE_H_
#define TRIVET_SRC_ADAPTERS_ETCD_ETCD_CLUSTER_CHOICE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class EtcdClusterChoice {
 public:
  explicit EtcdClusterChoice(size_t endpoints) : endpoints_(endpoints) {}

  bool has_chosen() const { return chosen_ != 0; }
  bool is_open() const { return !has_chosen() && !members_.empty(); }

  // Records that `endpoint` is in `cluster`, and returns whether to use the
  // endpoint. `cluster` is 0 if the member has not reported its cluster id.
  bool Admit(const std::string& endpoint, uint64_t cluster) {
    if (cluster == 0 || cluster == chosen_) return true;
    std::set<std::string>& members = members_[cluster];
    members.insert(endpoint);
    if (2 * members.size() > endpoints_) chosen_ = cluster;
    return cluster == chosen_;
  }

  void ForgetAnswers() { members_.clear(); }

  // Chooses the cluster with the most answers, although they are no majority.
  // Returns kUnavailable for a tie. REQUIRES: is_open().
  absl::Status Close() {
    std::string all;
    size_t most = 0;
    for (const auto& [cluster, members] : members_) {
      if (members.size() >= most) chosen_ = members.size() > most ? cluster : 0;
      most = std::max(most, members.size());
      absl::StrAppend(&all, absl::StrJoin(members, ","), " in cluster ",
                      absl::Hex(cluster), "; ");
    }
    ForgetAnswers();
    if (has_chosen()) return absl::OkStatus();
    return absl::UnavailableError(
        absl::StrCat("the endpoints are in different clusters: ", all,
                     "list only one cluster"));
  }

 private:
  const size_t endpoints_;
  uint64_t chosen_ = 0;
  std::map<uint64_t, std::set<std::string>> members_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ETCD_ETCD_CLUSTER_CHOICE_H_
