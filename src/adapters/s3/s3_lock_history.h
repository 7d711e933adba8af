// SPDX-License-Identifier: Apache-2.0
//
// S3LockHistory: keeps a lock safe when an old copy of its object is put back.
// Such a copy has an old version and an old time inside, and a new
// Last-Modified. See DESIGN.md.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_S3_S3_LOCK_HISTORY_H_
#define TRIVET_SRC_ADAPTERS_S3_S3_LOCK_HISTORY_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class S3LockHistory {
 public:
  // Returns a version above those that a lock has had until `now`.
  static uint64_t VersionAbove(absl::Time now);

  // Whether the lock may have had a higher version than `version` before a
  // rollback that ended at `now`. It ignores the last kWriteTimeMax.
  static bool IsStale(uint64_t version, absl::Time now);

  // Returns the lowest version of the second `now`.
  static uint64_t VersionAt(absl::Time now);

  // Returns the nonce for a write at `now`.
  static std::string NonceAt(absl::Time now);

  // Remembers `stored`, the version in the object of `lock`, which is 0 if
  // there is no object. If the object has gone back from a higher version,
  // returns that version. Otherwise returns 0.
  uint64_t Record(const std::string& lock, uint64_t stored);

  // Corrects `content`, which was read with `nonce` and the Last-Modified time
  // `modified`, by raising its version. A restored copy is reported as a copy,
  // and as held even if it is free, because it may have replaced a holder.
  void Judge(const std::string& lock, const std::string& nonce,
             absl::Time modified, VersionedValue* content);

 private:
  struct Latest {
    uint64_t stored = 0;
    uint64_t undone = 0;  // The result of Record.
  };

  std::map<std::string, Latest> latest_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_S3_LOCK_HISTORY_H_
