// SPDX-License-Identifier: Apache-2.0
//
// OpenRole: the Coordinator or Participant of one term, behind one interface.
// The two classes have no common base class.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_OPEN_ROLE_H_
#define TRIVET_SRC_PARTS_ROLES_OPEN_ROLE_H_

#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "src/txn/status/role_problems.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/role_status.h"
#include "trivet/txn/txn_counters.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class OpenRole {
 public:
  virtual ~OpenRole() = default;

  virtual void Receive(Envelope envelope) = 0;
  virtual void Drain(absl::AnyInvocable<void() &&> done) = 0;
  virtual void OnStop(absl::AnyInvocable<void() &&> callback) = 0;

  virtual bool HasDrained() const = 0;
  virtual absl::Status Health() const = 0;
  virtual RoleStatus Status() const = 0;
  virtual RoleReport Report() const = 0;
  virtual TxnCounters Counters() const = 0;
};

template <typename Role>
class OpenRoleOf final : public OpenRole {
 public:
  // If `log` is not null, `role` writes to it.
  explicit OpenRoleOf(std::unique_ptr<Role> role,
                      std::unique_ptr<LogStore> log = nullptr)
      : log_(std::move(log)), role_(std::move(role)) {}

  // REQUIRES: `open` is an OpenRoleOf<Role>.
  static Role& Get(const OpenRole& open) {
    return *static_cast<const OpenRoleOf&>(open).role_;
  }

  void Receive(Envelope envelope) override {
    role_->Receive(std::move(envelope));
  }
  void Drain(absl::AnyInvocable<void() &&> done) override {
    role_->Drain(std::move(done));
  }
  void OnStop(absl::AnyInvocable<void() &&> callback) override {
    role_->OnStop(std::move(callback));
  }

  bool HasDrained() const override { return RoleAccess::HasDrained(*role_); }
  absl::Status Health() const override { return role_->Health(); }
  RoleStatus Status() const override { return role_->Status(); }
  RoleReport Report() const override { return RoleAccess::Of(*role_); }
  TxnCounters Counters() const override { return role_->Counters(); }

 private:
  const std::unique_ptr<LogStore> log_;
  const std::unique_ptr<Role> role_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_OPEN_ROLE_H_
