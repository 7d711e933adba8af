// SPDX-License-Identifier: Apache-2.0
//
// ClientAccess: the operations on a LockClient that only trivet itself uses.

#ifndef TRIVET_SRC_LOCK_CLIENT_ACCESS_H_
#define TRIVET_SRC_LOCK_CLIENT_ACCESS_H_

#include <string_view>

#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lease_options.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT ClientAccess {
 public:
  // These return what LockClient::Create has got.
  static Executor* ExecutorOf(const LockClient& client);
  static LockBackend* BackendOf(const LockClient& client);
  static const LeaseOptions& TimingOf(const LockClient& client);

  // Like LockClient::LockAsync without a timeout, for a `wake` that only wakes
  // a thread; see Recipient::kBlockedThread.
  static LockClient::Waiting StartWait(const LockClient& client,
                                       std::string_view lock,
                                       LockClient::LockDone wake);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_LOCK_CLIENT_ACCESS_H_
