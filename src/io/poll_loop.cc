// SPDX-License-Identifier: Apache-2.0

#include "src/io/poll_loop.h"

#include <sys/eventfd.h>
#include <sys/poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/progress_counter.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Waits for an event, or until `until`.
void Poll(std::vector<pollfd>* fds, MonotonicTime until) {
  timespec timeout{};
  const bool ends = until < MonotonicTime::InfiniteFuture();
  if (ends) {
    timeout = absl::ToTimespec(
        std::max(until - PollLoop::Now(), absl::ZeroDuration()));
  }
  const int ready =
      ppoll(fds->data(), fds->size(), ends ? &timeout : nullptr, nullptr);
  if (ready >= 0) return;
  // Treat EINTR and ENOMEM as no event.
  for (pollfd& fd : *fds) fd.revents = 0;
}

}  // namespace

MonotonicTime PollLoop::Now() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return MonotonicTime::FromOrigin(absl::DurationFromTimespec(now));
}

bool PollLoop::Block(const Wait& wait) {
  std::vector<pollfd> fds = {{wait.fd, wait.events, 0}};
  do {
    Poll(&fds, wait.until);
  } while (fds[0].revents == 0 && Now() < wait.until);
  if ((fds[0].revents & POLLIN) != 0) ProgressCounter::AddForThisThread();
  return fds[0].revents != 0;
}

absl::Status PollLoop::Start(std::vector<Client*> clients) {
  clients_ = std::move(clients);
  wake_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (wake_ >= 0) return thread_.Start([this] { Run(); });
  return absl::ResourceExhaustedError("cannot create a file descriptor: " +
                                      std::generic_category().message(errno));
}

void PollLoop::Stop() {
  if (thread_.joinable()) {
    stopping_ = true;
    Wake();
    thread_.Join();
  }
  if (wake_ >= 0) close(std::exchange(wake_, -1));
}

void PollLoop::Wake() {
  // No wake-up is needed, because Run calls Next before it waits.
  if (OnOwnThread()) return;
  const uint64_t one = 1;
  // The write fails only if the counter is full, and the loop then wakes
  // anyway.
  [[maybe_unused]] const ssize_t written = write(wake_, &one, sizeof one);
}

void PollLoop::Run() {
  const ProgressCounter::Scope scope(progress_);
  std::vector<pollfd> fds;
  std::vector<MonotonicTime> deadlines;
  const size_t permanent = clients_.size();
  // Keeps the added clients alive during one pass of the loop.
  std::vector<std::shared_ptr<Client>> pinned;
  while (!stopping_) {
    pinned.clear();
    clients_.resize(permanent);
    for (const std::weak_ptr<Client>& added : added_) {
      if (auto client = added.lock()) {
        clients_.push_back(client.get());
        pinned.push_back(std::move(client));
      }
    }
    if (pinned.size() < added_.size())
      added_.assign(pinned.begin(), pinned.end());
    fds.assign(1, {wake_, POLLIN, 0});
    deadlines.clear();
    for (Client* const client : clients_) {
      const Wait wait = client->Next();
      fds.push_back({wait.fd, wait.events, 0});
      deadlines.push_back(wait.until);
    }
    Poll(&fds, *std::min_element(deadlines.begin(), deadlines.end()));
    if (fds[0].revents != 0) {
      uint64_t times = 0;
      // The analyzer takes weak_ptr::lock for a mutex's.
      // NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection)
      [[maybe_unused]] const ssize_t got = read(wake_, &times, sizeof times);
    }
    const MonotonicTime now = Now();
    for (size_t i = 0; i < clients_.size() && !stopping_; ++i) {
      const int events = fds[i + 1].revents;
      if ((events & POLLIN) != 0) progress_.Add();
      if (events != 0 || deadlines[i] <= now) clients_[i]->Ready(events);
    }
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
