// SPDX-License-Identifier: Apache-2.0
//
// EtcdVersionedStore: registers in etcd, 3.4 or newer.
//
//   EtcdOptions options;
//   options.endpoints = {"etcd-1.internal:2379"};
//   absl::StatusOr<std::unique_ptr<EtcdVersionedStore>> store =
//       EtcdVersionedStore::Open(options);
//   CasLockBackend backend(&executor, store->get());
//
// For locks alone take EtcdLockBackend, which has etcd measure the time, and
// who waits woken. A register's version is the revision of etcd that wrote it:
// versions rise by more than one, and rise even if somebody deletes the key.
//
// Errors and threads as etcd_lock_backend.h says.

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
inline namespace v0_1 {

class TRIVET_EXPORT EtcdVersionedStore : public VersionedStore {
 public:
  // In bytes. More is kInvalidArgument, and nothing is written.
  static constexpr size_t kKeySizeMax = size_t{4} << 10;
  static constexpr size_t kValueSizeMax = size_t{1} << 20;

  // As EtcdLockBackend::Open.
  static absl::StatusOr<std::unique_ptr<EtcdVersionedStore>> Open(
      const EtcdOptions& options = {});

  // As ~EtcdLockBackend.
  ~EtcdVersionedStore() override;

  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override;

 private:
  class Impl;
  explicit EtcdVersionedStore(Impl* impl);
  Impl* const impl_;  // In a forked child it is its parent's, and left alone.
};

}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_ETCD_ETCD_VERSIONED_STORE_H_
