// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/grpc/grpc_peer.h"

#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "src/adapters/grpc/full_sockets.h"
#include "src/adapters/grpc/grpc_settings.h"
#include "src/internal/backoff.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/io/native_thread.h"
#include "transport.grpc.pb.h"
#include "transport.pb.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/host/executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace wire = trivet_transport::v1;

// One gRPC call on a channel of its own. The stream takes a hold (AddHold),
// which keeps the call alive for writes from other threads. The hold is removed
// once the read has failed and no write is in progress.
class GrpcPeer::Stream final
    : public grpc::ClientBidiReactor<wire::Batch, wire::Empty> {
 public:
  Stream(GrpcPeer* peer, const std::shared_ptr<grpc::Channel>& channel)
      : peer_(peer), stub_(wire::Transport::NewStub(channel)) {}

  void Start() {
    stub_->async()->Send(&context_, this);
    AddHold();
    StartRead(&ignored_);
    StartCall();
  }
  void Cancel() { context_.TryCancel(); }
  wire::Batch* batch() { return &batch_; }

  void OnReadInitialMetadataDone(bool ok) override {
    {
      const MutexLock lock(&peer_->mu_);
      if (!ok || peer_->phase_ != Phase::kConnecting) return;
      peer_->phase_ = Phase::kOpen;
      peer_->failures_ = 0;
      peer_->DropStale();
    }
    peer_->WriteBatch();
  }

  void OnWriteDone(bool ok) override {
    batch_ = {};  // Clear would keep the payloads' memory.
    bool is_closing = false;
    {
      const MutexLock lock(&peer_->mu_);
      (ok ? peer_->state_.written : peer_->state_.dropped) +=
          std::exchange(peer_->writing_, 0);
      is_closing = peer_->phase_ == Phase::kClosing;
      // No more writes; the read fails next.
      if (!ok && !is_closing) peer_->phase_ = Phase::kConnecting;
    }
    if (is_closing) return RemoveHold();
    peer_->WriteBatch();
  }

  void OnReadDone(bool ok) override {
    if (ok) return StartRead(&ignored_);
    {
      const MutexLock lock(&peer_->mu_);
      peer_->phase_ = Phase::kClosing;
      if (peer_->writing_ > 0) return;
    }
    RemoveHold();
  }

  // The channel is destroyed later, because gRPC's own threads must not do
  // that.
  void OnDone(const grpc::Status& status) override {
    const GrpcTransportOptions& options = peer_->settings_->options();
    const MutexLock lock(&peer_->mu_);
    peer_->error_ =
        absl::Status(static_cast<absl::StatusCode>(status.error_code()),
                     status.error_message());
    peer_->state_.last_error = peer_->error_.ToString();
    peer_->Schedule(BackoffDelay(options.retry_min, options.retry_max,
                                 peer_->failures_++, RandomSeed()));
  }

 private:
  GrpcPeer* const peer_;
  const std::unique_ptr<wire::Transport::Stub> stub_;
  grpc::ClientContext context_;
  wire::Batch batch_;
  wire::Empty ignored_;
};

GrpcPeer::GrpcPeer(Executor* executor,
                   std::shared_ptr<const GrpcSettings> settings,
                   const std::string& role, const std::string& address,
                   Source source)
    : executor_(executor),
      settings_(std::move(settings)),
      validity_(settings_->CheckPeer(role, address)),
      unix_path_(absl::StartsWith(address, "unix:") ? address.substr(5) : ""),
      source_(source) {
  state_.role = role;
  state_.address = address;
  if (!validity_.ok()) {
    error_ = validity_;
    state_.last_error = error_.ToString();
    stopped_ = true;
  }
}

void GrpcPeer::Dial() {
  const MutexLock lock(&mu_);
  if (stopped_ || is_forgotten_) return;
  used_at_ = executor_->Now();
  if (phase_ == Phase::kIdle) Schedule(absl::ZeroDuration());
}

void GrpcPeer::Push(Envelope envelope) {
  const GrpcTransportOptions& options = settings_->options();
  {
    const MutexLock lock(&mu_);
    if (stopped_) {
      ++state_.dropped;
      return;
    }
    queue_size_ += SizeOf(envelope);
    used_at_ = executor_->Now();
    is_forgotten_ = false;
    queue_.push_back({std::move(envelope), used_at_});
    while (queue_.size() > options.queue_length_max ||
           queue_size_ > options.queue_size_max) {
      Pop();
      ++state_.dropped;
    }
    if (phase_ == Phase::kIdle) Schedule(absl::ZeroDuration());
  }
  WriteBatch();
}

void GrpcPeer::Stop() {
  std::shared_ptr<Stream> stream;
  {
    const MutexLock lock(&mu_);
    stopped_ = true;
    stream.swap(stream_);
  }
  if (stream != nullptr) stream->Cancel();
  const MutexLock lock(&mu_);
  const auto has_ended = When(this, &GrpcPeer::HasNoStream);
  while (!mu_.AwaitWithTimeout(has_ended, absl::Milliseconds(250))) {
    if (!unix_path_.empty()) ShutDownFullSocketsTo(unix_path_);
  }
}

void GrpcPeer::NeverForget() {
  const MutexLock lock(&mu_);
  source_ = Source::kConfigured;
  is_forgotten_ = false;
}

bool GrpcPeer::IsForgotten() const {
  const MutexLock lock(&mu_);
  return is_forgotten_;
}

GrpcPeerState GrpcPeer::State() const {
  const MutexLock lock(&mu_);
  GrpcPeerState state = state_;
  state.connected = phase_ == Phase::kOpen;
  state.queued = queue_.size();
  return state;
}

TransportStatus::Link GrpcPeer::Link() const {
  const MutexLock lock(&mu_);
  const bool connected = phase_ == Phase::kOpen;
  return {state_.role,
          state_.address,
          connected,
          queue_.size(),
          state_.written,
          state_.dropped,
          connected ? absl::OkStatus() : error_};
}

void GrpcPeer::Schedule(absl::Duration delay) {
  phase_ = Phase::kScheduled;
  executor_->PostAt(executor_->Now() + delay, [weak = weak_from_this()] {
    if (const auto peer = weak.lock()) peer->Connect();
  });
}

Envelope GrpcPeer::Pop() {
  Envelope envelope = std::move(queue_.front().envelope);
  queue_.pop_front();
  queue_size_ -= SizeOf(envelope);
  return envelope;
}

// Drops the envelopes that are older than queue_age_max, because their senders
// have given up or sent them again. A returning participant would otherwise
// prepare every transaction that timed out during its absence.
void GrpcPeer::DropStale() {
  const MonotonicTime now = executor_->Now();
  while (!queue_.empty() &&
         now - queue_.front().since > settings_->options().queue_age_max) {
    Pop();
    ++state_.dropped;
  }
}

// A sender that still needs the role repeats its envelopes well within
// `unused_max`, so that sender keeps seeing the link's error.
bool GrpcPeer::MayForget() const {
  const absl::Duration unused_max = 6 * settings_->options().dead_after;
  return source_ == Source::kAddressOf && queue_.empty() &&
         executor_->Now() - used_at_ > unused_max;
}

void GrpcPeer::Connect() {
  const SignalsBlocked blocked;
  std::shared_ptr<Stream> stream;
  {
    const MutexLock lock(&mu_);
    stream.swap(stream_);
    DropStale();
    if (MayForget()) {
      is_forgotten_ = true;
      error_ = absl::OkStatus();
      failures_ = 0;
    }
    if (stopped_ || is_forgotten_) {
      phase_ = Phase::kIdle;
      return;
    }
  }
  const GrpcPeerState to = State();
  stream = std::make_shared<Stream>(this,
                                    settings_->NewChannel(to.role, to.address));
  {
    const MutexLock lock(&mu_);
    if (stopped_) return;
    phase_ = Phase::kConnecting;
    stream_ = stream;
  }
  stream->Start();
}

void GrpcPeer::WriteBatch() {
  constexpr size_t kBatchSize = size_t{256} << 10;
  constexpr size_t kFraming = 24;  // At most, per envelope.
  Stream* stream = nullptr;        // Kept alive by the hold.
  {
    const MutexLock lock(&mu_);
    if (stopped_ || phase_ != Phase::kOpen || writing_ > 0 || queue_.empty())
      return;
    stream = stream_.get();
    for (size_t size = 0; !queue_.empty(); ++writing_) {
      size += SizeOf(queue_.front().envelope) + kFraming;
      if (size > kBatchSize && writing_ > 0) break;
      Envelope envelope = Pop();
      wire::Envelope& added = *stream->batch()->add_envelopes();
      added.set_from(std::move(envelope.from));
      added.set_to(std::move(envelope.to));
      added.set_payload(std::move(envelope.payload));
    }
    ++writes_;
    if (!unix_path_.empty() && !watching_) ScheduleWatch(/*was_full=*/false);
  }
  stream->StartWrite(stream->batch());
}

void GrpcPeer::ScheduleWatch(bool was_full) {
  watching_ = true;
  executor_->PostAt(executor_->Now() + settings_->options().dead_after / 2,
                    [weak = weak_from_this(), write = writes_, was_full] {
                      if (const auto peer = weak.lock())
                        peer->WatchWrite(write, was_full);
                    });
}

// Ends the connection if `write` still waits, and the socket is full for the
// second time. A busy receiver also delays a write, but it empties the socket.
void GrpcPeer::WatchWrite(uint64_t write, bool was_full) {
  bool waits = false;
  {
    const MutexLock lock(&mu_);
    waits = writing_ > 0 && writes_ == write;
  }
  const bool is_full = waits && HasFullSocketTo(unix_path_);
  if (is_full && was_full) ShutDownFullSocketsTo(unix_path_);
  const MutexLock lock(&mu_);
  watching_ = false;
  if (writing_ > 0 && !stopped_) ScheduleWatch(is_full && writes_ == write);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
