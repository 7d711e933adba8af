// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/zookeeper_records.h"

#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "src/adapters/zookeeper/record_expiry.h"
#include "src/adapters/zookeeper/record_format.h"
#include "src/adapters/zookeeper/zookeeper_acl.h"
#include "src/adapters/zookeeper/zookeeper_request.h"
#include "src/lock/backend_checks.h"
#include "src/lock/jobs/job_names.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

std::string ZooKeeperRecords::LeasePathOf(const LeaseKey& key) const {
  return RecordLeasePath(paths_.QueueOf(key.lock), key.lease_id);
}

void ZooKeeperRecords::Acquire(const LeaseKey& key, Done<Grant> done) {
  if (!has_login_) return Create(key, {}, std::move(done));
  // Every client that may take the job's lock must be able to read and replace
  // the job's record, so the record's ACL follows that of the lock's node. That
  // node is open to all if a process without a login has created it.
  auto on_acl = [this, key, done = std::move(done)](
                    const ZooKeeperResponse& lock) mutable {
    if (!lock.status.ok()) return std::move(done)(lock.status);
    Create(key, NamesOnlyWorld(lock.acl) ? lock.acl : InheritedAcl(lock.acl),
           std::move(done));
  };
  const std::string job = key.lock.substr(0, key.lock.rfind(kJobInfix));
  requests_.push_back({ZooKeeperRequest::Kind::kReadAcl, paths_.QueueOf(job),
                       "", std::move(on_acl)});
}

void ZooKeeperRecords::Create(const LeaseKey& key, const ZooKeeperAcl& acl,
                              Done<Grant> done) {
  auto on_created = [this, key, done = std::move(done)](
                        const ZooKeeperResponse& response) mutable {
    // The record may be this lease's own, if an earlier response was lost.
    if (response.code == ZooKeeperResponse::kNodeExists)
      return Renew(key, std::move(done));
    if (!response.status.ok()) return std::move(done)(response.status);
    ReadGrant(LeasePathOf(key), std::move(done));
  };
  const std::string record = paths_.QueueOf(key.lock);
  const std::string data = kRecordDataPrefix + key.owner;
  requests_.push_back(ZooKeeperTransaction(
      {{ZooKeeperOperation::kCreate, record, data, -1, acl},
       {ZooKeeperOperation::kCreate, LeasePathOf(key), "", -1, acl}},
      std::move(on_created)));
}

void ZooKeeperRecords::Renew(const LeaseKey& key, Done<Grant> done) {
  const std::string lease_path = LeasePathOf(key);
  auto on_written = [this, lease_path, done = std::move(done)](
                        const ZooKeeperResponse& response) mutable {
    if (response.code == ZooKeeperResponse::kNoNode)
      return std::move(done)(std::nullopt);
    if (!response.status.ok()) return std::move(done)(response.status);
    ReadGrant(lease_path, std::move(done));
  };
  requests_.push_back(ZooKeeperTransaction(
      {{ZooKeeperOperation::kSetData, lease_path}}, std::move(on_written)));
}

// A transaction's response has neither the token nor the server's time.
void ZooKeeperRecords::ReadGrant(const std::string& lease_path,
                                 Done<Grant> done) {
  auto on_read =
      [this, done = std::move(done)](const ZooKeeperResponse& lease) mutable {
        if (lease.code == ZooKeeperResponse::kNoNode)
          return std::move(done)(std::nullopt);
        if (!lease.status.ok()) return std::move(done)(lease.status);
        std::move(done)(LeaseGrant{{0, lease.czxid}, kStoreTtlMax});
        MaybeDeleteExpiredRecords(&paths_, lease.changed_at,
                                  /*seed=*/lease.czxid, &requests_);
      };
  requests_.push_back(
      {ZooKeeperRequest::Kind::kRead, lease_path, "", std::move(on_read)});
}

void ZooKeeperRecords::Release(const LeaseKey& key, Done<bool> done) {
  auto on_deleted =
      [done = std::move(done)](const ZooKeeperResponse& response) mutable {
        if (response.status.ok() || response.code == ZooKeeperResponse::kNoNode)
          return std::move(done)(true);
        std::move(done)(response.status);
      };
  requests_.push_back(ZooKeeperTransaction(
      {{ZooKeeperOperation::kDelete, LeasePathOf(key)},
       {ZooKeeperOperation::kDelete, paths_.QueueOf(key.lock)}},
      std::move(on_deleted)));
}

void ZooKeeperRecords::Inspect(const std::string& lock, Done<Holder> done) {
  // A follower may not have the newest record yet.
  const auto synced = std::make_shared<absl::Status>();
  requests_.push_back({ZooKeeperRequest::Kind::kSync, "/", "",
                       [synced](const ZooKeeperResponse& response) {
                         *synced = response.status;
                       }});
  auto on_read = [synced, done = std::move(done)](
                     const ZooKeeperResponse& record) mutable {
    if (!synced->ok()) return std::move(done)(*synced);
    if (record.code == ZooKeeperResponse::kNoNode)
      return std::move(done)(std::nullopt);
    if (!record.status.ok()) return std::move(done)(record.status);
    LeaseHolder holder;  // Without the prefix, the node is another program's.
    if (absl::StartsWith(record.text, kRecordDataPrefix)) {
      holder.owner = record.text.substr(std::size(kRecordDataPrefix) - 1);
      holder.token = {0, record.czxid};
    }
    std::move(done)(std::move(holder));
  };
  requests_.push_back({ZooKeeperRequest::Kind::kRead, paths_.QueueOf(lock), "",
                       std::move(on_read)});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
