// SPDX-License-Identifier: Apache-2.0
//
// LaneRegisters: a VersionedStore that runs its calls on Lanes. `Session` must
// have the two methods of a BlockingStore, Get and CompareAndSet.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_STORE_LANE_REGISTERS_H_
#define TRIVET_SRC_STORE_LANE_REGISTERS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/internal/argument_checks.h"
#include "src/store/lanes.h"
#include "trivet/config.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// `Store` derives from VersionedStore, and has the limits kKeySizeMax and
// kValueSizeMax.
template <typename Store, typename Session>
class LaneRegisters final : public Store {
 public:
  explicit LaneRegisters(std::shared_ptr<Lanes<Session>> lanes)
      : owner_(std::move(lanes)) {}

  void Get(std::string key,
           VersionedStore::Done<VersionedValue> done) override {
    if (absl::Status valid = CheckRegister<Store>(key); !valid.ok())
      return std::move(done)(valid);
    lanes_.Add(
        key, [key](Session& session) { return session.Get(key); },
        std::move(done));
  }

  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value,
                     VersionedStore::Done<uint64_t> done) override {
    if (absl::Status valid = CheckRegister<Store>(key, value); !valid.ok())
      return std::move(done)(valid);
    lanes_.Add(
        key,
        [key, expected_version, value = std::move(value)](Session& session) {
          return session.CompareAndSet(key, expected_version, value);
        },
        std::move(done));
  }

 private:
  const std::shared_ptr<Lanes<Session>> owner_;
  // Callbacks that run while `owner_` is being destroyed use this reference,
  // because they must not access the shared_ptr then.
  Lanes<Session>& lanes_ = *owner_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_LANE_REGISTERS_H_
