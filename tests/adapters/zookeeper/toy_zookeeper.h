// SPDX-License-Identifier: Apache-2.0
//
// ToyZooKeeper: as much of ZooKeeper as ZooKeeperLeases ask of it, without a
// network: a test does each question when it likes, or loses it.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTS_ADAPTERS_ZOOKEEPER_TOY_ZOOKEEPER_H_
#define TRIVET_TESTS_ADAPTERS_ZOOKEEPER_TOY_ZOOKEEPER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "src/adapters/zookeeper/zookeeper_leases.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {

class ToyZooKeeper {
 public:
  int64_t BeginSession() { return ++sessions_; }

  // Its places go.
  void EndSession(int64_t session);

  // Does what is asked, at once.
  internal::ZooKeeperResponse Do(int64_t session,
                                 const internal::ZooKeeperRequest& question);

  // Removes the lines that are empty.
  void RemoveLines();

  void Delete(const std::string& path);

  // Whose watch was for which node that has gone since.
  std::vector<std::pair<int64_t, std::string>> TakeChanges() {
    return std::exchange(changes_, {});
  }

  // How many places there are, in all lines.
  size_t Places() const;

  // The data of all nodes, by their paths.
  std::map<std::string, std::string> Contents() const;

  // Advances the clock that dates the changes of nodes.
  void Pass(absl::Duration span) { time_ += span; }
  absl::Time time() const { return time_; }

 private:
  struct Node {
    std::string data;
    uint64_t czxid = 0;
    int64_t session = 0;
    bool is_line = false;
    int next_place = 0;
    int32_t version = 0;
    absl::Time changed_at;
  };
  std::vector<std::string> ChildrenOf(const std::string& path) const;
  internal::ZooKeeperResponse Make(int64_t session,
                                   const internal::ZooKeeperRequest& question);
  int Apply(const internal::ZooKeeperOperation& operation);
  internal::ZooKeeperResponse Transact(
      const std::vector<internal::ZooKeeperOperation>& operations);

  std::map<std::string, Node> nodes_ = {{"", {}}};
  std::vector<std::pair<int64_t, std::string>> watches_;
  std::vector<std::pair<int64_t, std::string>> changes_;
  uint64_t transactions_ = 0;
  int64_t sessions_ = 0;
  absl::Time time_ = absl::FromUnixSeconds(1'800'000'000);
};

// The leases of one process, and what they have asked and was not answered yet.
class ToyClient {
 public:
  // Both must outlive it.
  ToyClient(ToyZooKeeper* keeper, const MonotonicTime* now,
            ZooKeeperLayout layout = ZooKeeperLayout::kTrivet)
      : keeper_(*keeper), now_(*now), leases_(Options(layout)) {}

  // Lets `act` ask something of the leases, and calls whom they want called.
  void Do(absl::FunctionRef<void(internal::ZooKeeperLeases*)> act);

  // Answers what was asked first; all of it.
  void Answer();
  void AnswerAll();

  // All that was asked fails. The first so many questions had been done.
  void LoseConnection(size_t done);

  // An ACL denies all that was asked.
  void Deny();

  // Its places stay, until somebody ends it in ZooKeeper.
  void LoseSession();

  // What was watched and has gone.
  void HearChanges(const std::vector<std::pair<int64_t, std::string>>& changes);

  // Tells how long the session surely lives from now on.
  void Prolong(absl::Duration life) { until_ = now_ + life; }

  int64_t session() const { return session_; }  // 0: none.
  MonotonicTime until() const { return until_; }
  size_t asked() const { return asked_.size(); }
  bool IsIdle() const { return asked_.empty() && leases_.IsIdle(); }
  bool ShouldEndSession() const { return leases_.ShouldEndSession(); }

 private:
  static ZooKeeperOptions Options(ZooKeeperLayout layout) {
    ZooKeeperOptions options;
    options.base = "/base/more";
    options.layout = layout;
    return options;
  }
  void Fail(int code);

  ToyZooKeeper& keeper_;
  const MonotonicTime& now_;
  internal::ZooKeeperLeases leases_;
  std::deque<internal::ZooKeeperRequest> asked_;
  int64_t session_ = 0;
  MonotonicTime until_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_ADAPTERS_ZOOKEEPER_TOY_ZOOKEEPER_H_
