// SPDX-License-Identifier: Apache-2.0

#include "src/lock/client_access.h"

#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "src/lock/lock_client_impl.h"  // IWYU pragma: keep
#include "src/lock/recipient.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

Executor* ClientAccess::ExecutorOf(const LockClient& client) {
  return client.impl_->executor();
}

LockBackend* ClientAccess::BackendOf(const LockClient& client) {
  return client.impl_->backend();
}

const LeaseOptions& ClientAccess::TimingOf(const LockClient& client) {
  return client.impl_->options();
}

LockClient::Waiting ClientAccess::StartWait(const LockClient& client,
                                            std::string_view lock,
                                            LockClient::LockDone wake) {
  return client.impl_->StartLock(lock, absl::InfiniteDuration(),
                                 std::move(wake), Recipient::kBlockedThread);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
