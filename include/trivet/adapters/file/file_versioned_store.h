// SPDX-License-Identifier: Apache-2.0
//
// FileVersionedStore: a VersionedStore in a directory of the local disk.
//
//   absl::StatusOr<std::unique_ptr<FileVersionedStore>> store =
//       FileVersionedStore::Open("/var/lib/shop/locks");
//   CasLockBackend backend(&executor, store->get());
//
// Use this store for leases that are shared within one process and must survive
// its restart. Only one process can have the store open, so it cannot provide
// locks between processes.
//
// The store keeps all registers in memory and appends every write to a
// FileLogStore. It compacts that log when most of the log's records are
// obsolete. See file_log_store.h for files, permissions and corruption.
// Operations take effect in the order issued. An operation completes only when
// all writes that its result depends on are durable.
//
// CompareAndSet fails with kAborted on a version mismatch. A key or value that
// is too large fails with kInvalidArgument, and nothing is written. After a
// disk error, every operation fails until the store is reopened.
//
// Thread safety: thread-safe. Callbacks run on the store's thread or inside the
// call, with no lock held. They must not block or destroy the store.

#ifndef TRIVET_ADAPTERS_FILE_FILE_VERSIONED_STORE_H_
#define TRIVET_ADAPTERS_FILE_FILE_VERSIONED_STORE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
class FileVersionedFactory;
}  // namespace internal

class TRIVET_EXPORT FileVersionedStore : public VersionedStore {
 public:
  static constexpr size_t kKeySizeMax = size_t{4} << 10;
  static constexpr size_t kValueSizeMax = size_t{256} << 10;

  // Creates an empty store in `directory`. Fails like FileLogStore::Create.
  // CasLockBackend derives fencing tokens from versions, and a new store
  // repeats the versions of an old one. So never use Create to replace a lost
  // store while one of the lost store's tokens may still be in use.
  static absl::StatusOr<std::unique_ptr<FileVersionedStore>> Create(
      std::string directory);

  // Opens the store in `directory`. Fails like FileLogStore::Open, with any
  // error from reading the log, or with kDataLoss if the log's records are not
  // registers.
  //
  // A ShardNode can use this store as ShardOptions::local, to record how recent
  // the data on its disk is. For such a store, Open also returns kDataLoss if a
  // backup was unpacked over the existing files. The store's newest file
  // survives the unpacking, so the node would mistake the restored data for
  // current data.
  static absl::StatusOr<std::unique_ptr<FileVersionedStore>> Open(
      std::string directory);

  // Calls Open, or Create if there is no store. OpenOrCreate is safe for
  // ShardOptions::local, because a ShardNode notices if that store was lost.
  // Never use OpenOrCreate for leases, because a new store would repeat old
  // fencing tokens.
  static absl::StatusOr<std::unique_ptr<FileVersionedStore>> OpenOrCreate(
      std::string directory);

  // Completes the pending operations.
  // REQUIRES: not called by one of its own callbacks.
  ~FileVersionedStore() override;

  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override;

  // Fails with kDataLoss once the directory was deleted, moved or mounted over.
  // The check costs one call of stat(2).
  absl::Status CheckMedium() const override;

 private:
  friend class internal::FileVersionedFactory;
  class Impl;
  explicit FileVersionedStore(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_FILE_FILE_VERSIONED_STORE_H_
