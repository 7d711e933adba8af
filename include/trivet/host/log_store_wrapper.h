// SPDX-License-Identifier: Apache-2.0
//
// LogStoreWrapper: a LogStore that forwards every call to another log, its
// *target*. Derive from the wrapper to change or observe some methods. All
// other methods are forwarded to the target, including methods that a later
// version of trivet adds.
//
// Thread safety: the same as the target's.

#ifndef TRIVET_HOST_LOG_STORE_WRAPPER_H_
#define TRIVET_HOST_LOG_STORE_WRAPPER_H_

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/internal/call_hint.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class TRIVET_EXPORT LogStoreWrapper : public LogStore {
 public:
  // Does not own `target`, which must outlive the last call.
  explicit LogStoreWrapper(LogStore* target) : target_(target) {}

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override {
    return target_->Claim(wanted, visit);
  }
  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override {
    if (next_sync_.Take() == durability) {
      target_->AppendWithNextSync(epoch, std::move(records), std::move(done));
    } else {
      target_->Append(epoch, std::move(records), durability, std::move(done));
    }
  }
  void Trim(Epoch epoch, LogIndex first_needed) override {
    target_->Trim(epoch, first_needed);
  }
  size_t RecordSizeMax() const override { return target_->RecordSizeMax(); }
  bool IsShared() const override { return target_->IsShared(); }

  // Calls this object's Append with kForced, so an override of Append sees
  // every record. If the override calls LogStoreWrapper::Append before the
  // override returns, the target receives the records through
  // AppendWithNextSync.
  void AppendWithNextSync(Epoch epoch, std::vector<std::string> records,
                          AppendDone done) override {
    const internal::CallHint<Durability>::Scope scope(&next_sync_,
                                                      Durability::kForced);
    Append(epoch, std::move(records), Durability::kForced, std::move(done));
  }

 protected:
  LogStore* target() const { return target_; }

 private:
  LogStore* target_;
  // Tells Append that the running call came through AppendWithNextSync.
  internal::CallHint<Durability> next_sync_;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_LOG_STORE_WRAPPER_H_
