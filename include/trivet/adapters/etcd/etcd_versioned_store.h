// SPDX-License-Identifier: Apache-2.0
//
// EtcdVersionedStore: a VersionedStore in etcd 3.4 or newer.
//
//   EtcdOptions options;
//   options.endpoints = {"etcd-1.internal:2379"};
//   absl::StatusOr<std::unique_ptr<EtcdVersionedStore>> store =
//       EtcdVersionedStore::Open(options);
//   CasLockBackend backend(&executor, store->get());
//
// Each key has a value and a version, and changes only by compare-and-set. The
// version is the etcd revision of the key's last write. Versions can therefore
// skip numbers, and they keep increasing even if the key is deleted and written
// again.
//
// If you need only locks, prefer EtcdLockBackend to a CasLockBackend on this
// store. EtcdLockBackend lets etcd expire the leases, and notifies waiters of a
// release.
//
// See etcd_lock_backend.h for errors and thread safety.

#ifndef TRIVET_ADAPTERS_ETCD_ETCD_VERSIONED_STORE_H_
#define TRIVET_ADAPTERS_ETCD_ETCD_VERSIONED_STORE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT EtcdVersionedStore : public VersionedStore {
 public:
  // Limits in bytes. A larger key or value fails with kInvalidArgument, and
  // nothing is written.
  static constexpr size_t kKeySizeMax = size_t{4} << 10;
  static constexpr size_t kValueSizeMax = size_t{1} << 20;

  // Creates a store without connecting. Fails like EtcdLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<EtcdVersionedStore>> Open(
      const EtcdOptions& options = {});

  // Waits up to 1 s for requests in flight, and then fails the rest with
  // kUnavailable.
  // REQUIRES: not called by one of its own callbacks.
  ~EtcdVersionedStore() override;

  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override;

 private:
  class Impl;
  explicit EtcdVersionedStore(std::shared_ptr<Impl> impl);
  const std::shared_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ETCD_ETCD_VERSIONED_STORE_H_
