// SPDX-License-Identifier: Apache-2.0

#include "src/parts/locks/shutdown.h"

#include <semaphore.h>

#include <cerrno>
#include <functional>
#include <memory>
#include <set>

#include "absl/status/status.h"
#include "src/internal/mutex.h"
#include "src/parts/locks/stop_state.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

Shutdown::Shutdown() { sem_init(&wake_, /*pshared=*/0, 0); }

Shutdown::~Shutdown() {
  Request();
  thread_.Join();
  sem_destroy(&wake_);
}

absl::Status Shutdown::Start(LockClient* client) {
  client_ = client;
  return thread_.Start([this] { Run(); });
}

void Shutdown::Request() {
  if (!requested_.exchange(true)) sem_post(&wake_);
}

void Shutdown::Add(const std::shared_ptr<StopState>& work) {
  {
    const MutexLock lock(&mu_);
    running_.insert(work);
  }
  if (requested_) work->Request();
}

void Shutdown::Remove(const std::shared_ptr<StopState>& work) {
  if (requested_) CancelWaits();
  const MutexLock lock(&mu_);
  running_.erase(work);
}

void Shutdown::Listen(const std::function<void()>* listener) {
  const MutexLock lock(&mu_);
  if (requested_) return (*listener)();
  listeners_.insert(listener);
}

void Shutdown::Unlisten(const std::function<void()>* listener) {
  const MutexLock lock(&mu_);
  listeners_.erase(listener);
}

void Shutdown::CancelWaits() {
  if (has_cancelled_waits_) return;
  client_->CancelWaits();
  has_cancelled_waits_ = true;
}

void Shutdown::Run() {
  while (sem_wait(&wake_) != 0 && errno == EINTR) {
  }
  CancelWaits();
  std::set<std::shared_ptr<StopState>> running;
  {
    const MutexLock lock(&mu_);
    running.swap(running_);
    for (const auto* const listener : listeners_) (*listener)();
  }
  for (const auto& work : running) work->Request();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
