// SPDX-License-Identifier: Apache-2.0
//
// ShardHostSuite: tests a ShardHost that copies data between nodes.
//
//   Open   OpenKeepsTheData
//   Send   SendReplaces, SendOfNothingClears, LateOrderIsRefused,
//          OtherEpochIsRefused
//   Drop   DropDeletesAndMayRepeat
//
// The suite runs two nodes with one shard, and calls their hosts itself. It
// does not test durability, or what a leader of three copies sends in Open.

#ifndef TRIVET_TESTING_CONFORMANCE_SHARD_HOST_SUITE_H_
#define TRIVET_TESTING_CONFORMANCE_SHARD_HOST_SUITE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_node.h"
#include "trivet/testing/conformance/pace.h"
#include "trivet/testing/conformance/promise.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

// Two hosts that can reach each other as "a" and "b".
class TRIVET_EXPORT ShardHostSubject {
 public:
  virtual ~ShardHostSubject() = default;

  virtual Executor* executor() = 0;
  virtual Pace pace() const = 0;

  // Returns a new, empty host, which passes incoming stamps to `node`. The node
  // is destroyed before the subject, after all calls have completed.
  virtual ShardHost* AddHost(const std::string& id, ShardNode* node) = 0;

  // Access shard 0 of one host directly, without replication. Get returns 0 for
  // a missing key.
  virtual void Put(const std::string& id, const std::string& key,
                   uint64_t value) = 0;
  virtual uint64_t Get(const std::string& id, const std::string& key) = 0;
};

struct TRIVET_EXPORT ShardHostSuite {
  using Subject = ShardHostSubject;
  static const std::vector<Promise<Subject>>& Promises();
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_CONFORMANCE_SHARD_HOST_SUITE_H_
