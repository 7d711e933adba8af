// SPDX-License-Identifier: Apache-2.0
//
// GrpcPeer: the sending side for one address of one role. It has a bounded
// queue and at most one stream, and writes queued envelopes in batches.
//
//   kIdle --Dial--> kScheduled --timer--> kConnecting --> kOpen --> kClosing
//                       ^------------------backoff--------------------'
//
// It reconnects even with nothing to send, so that Link is never out of date.
// The exception is a peer from address_of, whose role may have left for good.
// If such a peer has no connection and has long been unused, it returns to
// kIdle, and counts as *forgotten* until the next Push.
//
// gRPC may run reactions inside any call, so it is never called under the
// mutex.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_GRPC_PEER_H_
#define TRIVET_SRC_ADAPTERS_GRPC_GRPC_PEER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/adapters/grpc/grpc_settings.h"
#include "src/internal/mutex.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class GrpcPeer : public std::enable_shared_from_this<GrpcPeer> {
 public:
  enum class Source { kConfigured, kAddressOf };

  GrpcPeer(Executor* executor, std::shared_ptr<const GrpcSettings> settings,
           const std::string& role, const std::string& address, Source source);

  void Dial();                   // Does nothing for a forgotten peer.
  void Push(Envelope envelope);  // Also dials.

  // Cancels the stream and waits for its end, which does not need the executor.
  // Must be called before destruction.
  void Stop();

  // Turns a peer from address_of into a configured peer.
  void NeverForget();
  bool IsForgotten() const;

  GrpcPeerState State() const;
  TransportStatus::Link Link() const;

  // An error if the address is invalid, so that every envelope is dropped.
  const absl::Status& validity() const { return validity_; }

 private:
  class Stream;
  enum class Phase { kIdle, kScheduled, kConnecting, kOpen, kClosing };
  struct Queued {
    Envelope envelope;
    MonotonicTime since;
  };

  void Schedule(absl::Duration delay) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Envelope Pop() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void DropStale() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool MayForget() const ABSL_SHARED_LOCKS_REQUIRED(mu_);
  bool HasNoStream() const ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return phase_ < Phase::kConnecting;
  }
  void Connect();
  void WriteBatch();
  void ScheduleWatch(bool was_full) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void WatchWrite(uint64_t write, bool was_full);

  Executor* const executor_;
  const std::shared_ptr<const GrpcSettings> settings_;
  const absl::Status validity_;
  const std::string unix_path_;  // Empty for TCP.

  mutable Mutex mu_;
  GrpcPeerState state_ ABSL_GUARDED_BY(mu_);
  absl::Status error_ ABSL_GUARDED_BY(mu_);  // Of the last stream.
  std::deque<Queued> queue_ ABSL_GUARDED_BY(mu_);
  size_t queue_size_ ABSL_GUARDED_BY(mu_) = 0;
  Phase phase_ ABSL_GUARDED_BY(mu_) = Phase::kIdle;
  std::shared_ptr<Stream> stream_ ABSL_GUARDED_BY(mu_);
  size_t writing_ ABSL_GUARDED_BY(mu_) = 0;   // Envelopes in the current write.
  uint64_t writes_ ABSL_GUARDED_BY(mu_) = 0;  // How many have started.
  bool watching_ ABSL_GUARDED_BY(mu_) = false;  // WatchWrite is scheduled.
  uint32_t failures_ ABSL_GUARDED_BY(mu_) = 0;
  Source source_ ABSL_GUARDED_BY(mu_);
  // The time of the latest Push or Dial.
  MonotonicTime used_at_ ABSL_GUARDED_BY(mu_);
  bool is_forgotten_ ABSL_GUARDED_BY(mu_) = false;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_GRPC_PEER_H_
