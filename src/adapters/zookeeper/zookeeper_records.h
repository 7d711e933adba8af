// SPDX-License-Identifier: Apache-2.0
//
// ZooKeeperRecords: the leases that hold the records of cron jobs, in the nodes
// of record_format.h. They last a year, depend on no session and have no queue.
//
//   Acquire  creates both nodes in one transaction, or renews the lease.
//   Renew    rewrites the child. The year counts from its last change.
//   Release  deletes both nodes in one transaction.
//
// Each transaction names the child, so a request that arrives late cannot
// change the record of a later run. This class therefore keeps no state, and
// any process can release any record.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_RECORDS_H_
#define TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_RECORDS_H_

#include <optional>
#include <string>
#include <vector>

#include "src/adapters/zookeeper/zookeeper_acl.h"
#include "src/adapters/zookeeper/zookeeper_names.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "trivet/config.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ZooKeeperRecords {
 public:
  template <typename T>
  using Done = LockBackend::Done<T>;
  using Grant = std::optional<LeaseGrant>;
  using Holder = std::optional<LeaseHolder>;

  // Appends requests to `requests`, including from the callbacks of earlier
  // requests. Both pointers must outlive this object.
  ZooKeeperRecords(const ZooKeeperPaths* paths, bool has_login,
                   std::vector<ZooKeeperRequest>* requests)
      : paths_(*paths), has_login_(has_login), requests_(*requests) {}
  ZooKeeperRecords(const ZooKeeperRecords&) = delete;
  ZooKeeperRecords& operator=(const ZooKeeperRecords&) = delete;

  // Each calls `done` while a request completes. Acquire may fail with
  // kUnavailable unless the job's lock has a node.
  // REQUIRES: IsJobRecord holds for the lock's name.
  void Acquire(const LeaseKey& key, Done<Grant> done);
  void Renew(const LeaseKey& key, Done<Grant> done);
  void Release(const LeaseKey& key, Done<bool> done);
  void Inspect(const std::string& lock, Done<Holder> done);

 private:
  std::string LeasePathOf(const LeaseKey& key) const;
  void Create(const LeaseKey& key, const ZooKeeperAcl& acl, Done<Grant> done);
  void ReadGrant(const std::string& lease_path, Done<Grant> done);

  const ZooKeeperPaths& paths_;
  const bool has_login_;
  std::vector<ZooKeeperRequest>& requests_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_ZOOKEEPER_ZOOKEEPER_RECORDS_H_
