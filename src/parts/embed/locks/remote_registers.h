// SPDX-License-Identifier: Apache-2.0
//
// RemoteRegisters: a client for the compare-and-set registers of one lock node.
// It sends each call as a message, and resends the message if no reply comes.
//
// This class breaks one rule of VersionedStore: a successful write can report
// kAborted. That happens if the reply is lost, and another write changes the
// register before the resent message arrives. Only CasLockBackend may use this
// class, because that backend reads the register again after kAborted.
//
// Thread safety: thread-safe. The executor must run no task after this object
// is destroyed. The destructor drops pending callbacks.

#ifndef TRIVET_SRC_PARTS_EMBED_LOCKS_REMOTE_REGISTERS_H_
#define TRIVET_SRC_PARTS_EMBED_LOCKS_REMOTE_REGISTERS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/adapters/quorum/token_counter.h"
#include "src/internal/mutex.h"
#include "src/parts/embed/network/frame.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

using SendPayload = std::function<void(std::string payload)>;

class RemoteRegisters final : public VersionedStore {
 public:
  RemoteRegisters(Executor* executor, std::string node, SendPayload send);

  void Get(std::string key, Done<VersionedValue> done) override;
  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override;

  void AskCounter(const internal::CounterRequest& request,
                  Done<internal::CounterReply> done);

  // Returns false if `payload` is not a RegisterReply.
  bool Receive(std::string_view payload);

  // Returns true if a call is unfinished. Always returns false while the remote
  // node has been silent for longer than kLongSilence.
  bool IsBusy();

 private:
  void Ask(RegisterRequest request, Done<VersionedValue> done);
  void SendUntilAnswered(uint64_t id, std::string payload, absl::Duration wait,
                         absl::Duration last_wait);
  void Finish(uint64_t id, absl::StatusOr<VersionedValue> result);

  Executor* const executor_;
  const std::string node_;
  const SendPayload send_;
  internal::Mutex mu_;
  uint64_t last_id_ ABSL_GUARDED_BY(mu_);
  // The number of unfinished calls. Unlike pending_, this count includes a call
  // whose callback is running. That callback may make the next call, and IsBusy
  // must not return false between the two calls.
  int unfinished_ ABSL_GUARDED_BY(mu_) = 0;
  // The time since which the lock node has been silent. The silence begins when
  // this client sends a request, and ends with any reply. The value is
  // InfiniteFuture if no request has been sent since the latest reply.
  MonotonicTime silent_since_ ABSL_GUARDED_BY(mu_) =
      MonotonicTime::InfiniteFuture();
  std::map<uint64_t, Done<VersionedValue>> pending_ ABSL_GUARDED_BY(mu_);
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_LOCKS_REMOTE_REGISTERS_H_
