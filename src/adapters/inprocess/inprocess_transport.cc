// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/inprocess/inprocess_transport.h"

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "src/internal/call_gate.h"
#include "src/internal/mutex.h"
#include "trivet/host/executor.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// Delivery tasks hold weak pointers, so they do nothing after the transport is
// destroyed.
class InProcessTransport::Impl {
 public:
  explicit Impl(Executor* executor) : executor_(executor) {}

  // The replaced port is closed after mu_ is released, because Close waits for
  // running deliveries, which may need mu_.
  void Register(std::string role, Receiver receiver) {
    auto port = std::make_shared<Port>(std::move(receiver));
    {
      const internal::MutexLock lock(&mu_);
      port.swap(ports_[std::move(role)]);
    }
    if (port != nullptr) port->gate.Close();
  }

  // This must not allocate. If it threw std::bad_alloc, a destructor that calls
  // it would destroy roles that still receive envelopes.
  void Unregister(std::string_view role) {
    std::shared_ptr<Port> port;
    {
      const internal::MutexLock lock(&mu_);
      const auto at = ports_.find(role);
      if (at == ports_.end()) return;
      port = std::move(ports_.extract(at).mapped());
    }
    port->gate.Close();
  }

  void UnregisterAll();

  // Each pair of sender and receiver has a queue, called a Line. One task per
  // envelope calls DeliverNext with the result of Push. Without the queue, an
  // executor with several threads would reorder the envelopes of a pair.
  using Pair = std::pair<std::string, std::string>;
  Pair Push(Envelope envelope);
  void DeliverNext(const Pair& pair);

  Executor* executor() const { return executor_; }

 private:
  struct Port {
    explicit Port(Receiver r) : receiver(std::move(r)) {}
    const Receiver receiver;
    internal::CallGate gate;
  };

  struct Line {
    // Most lines live for one envelope, and a deque would allocate twice.
    std::list<Envelope> envelopes;
    size_t due = 0;  // The tasks that have run, less the finished deliveries.
  };

  void Deliver(Envelope envelope);

  Executor* const executor_;
  internal::Mutex mu_;
  std::map<std::string, std::shared_ptr<Port>, std::less<>> ports_
      ABSL_GUARDED_BY(mu_);
  std::map<Pair, Line> lines_ ABSL_GUARDED_BY(mu_);
};

void InProcessTransport::Impl::UnregisterAll() {
  std::map<std::string, std::shared_ptr<Port>, std::less<>> ports;
  {
    const internal::MutexLock lock(&mu_);
    ports.swap(ports_);
  }
  for (const auto& [role, port] : ports) port->gate.Close();
}

InProcessTransport::Impl::Pair InProcessTransport::Impl::Push(
    Envelope envelope) {
  Pair pair(envelope.from, envelope.to);
  const internal::MutexLock lock(&mu_);
  lines_[pair].envelopes.push_back(std::move(envelope));
  return pair;
}

void InProcessTransport::Impl::DeliverNext(const Pair& pair) {
  for (bool is_first = true;; is_first = false) {
    Envelope next;
    {
      const internal::MutexLock lock(&mu_);
      Line& line = lines_[pair];
      // Another thread is delivering from this line, and will deliver this
      // task's envelope too.
      if (is_first && ++line.due > 1) return;
      if (!is_first && --line.due == 0) {
        if (line.envelopes.empty()) lines_.erase(pair);
        return;
      }
      next = std::move(line.envelopes.front());
      line.envelopes.pop_front();
    }
    Deliver(std::move(next));
  }
}

void InProcessTransport::Impl::Deliver(Envelope envelope) {
  std::shared_ptr<Port> port;
  {
    const internal::MutexLock lock(&mu_);
    const auto found = ports_.find(envelope.to);
    if (found != ports_.end()) port = found->second;
  }
  if (port == nullptr) return;
  if (const internal::CallGate::Scope open{&port->gate})
    port->receiver(std::move(envelope));
}

InProcessTransport::InProcessTransport(Executor* executor)
    : impl_(std::make_shared<Impl>(executor)) {}

InProcessTransport::~InProcessTransport() { impl_->UnregisterAll(); }

void InProcessTransport::Register(std::string role, Receiver receiver) {
  impl_->Register(std::move(role), std::move(receiver));
}

void InProcessTransport::Unregister(std::string_view role) {
  impl_->Unregister(role);
}

void InProcessTransport::Send(Envelope envelope) {
  impl_->executor()->Post([net = std::weak_ptr<Impl>(impl_),
                           pair = impl_->Push(std::move(envelope))] {
    const std::shared_ptr<Impl> alive = net.lock();
    if (alive != nullptr) alive->DeliverNext(pair);
  });
}

TRIVET_NAMESPACE_END
}  // namespace trivet
