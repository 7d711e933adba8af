// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/zookeeper/password_reload.h"

#include <sys/poll.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/status.h"
#include "src/io/credentials.h"
#include "src/io/poll_loop.h"
#include "trivet/adapters/zookeeper/zookeeper_options.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

PasswordReload::PasswordReload(const ZooKeeperOptions& options, PollLoop* loop,
                               Use use)
    : source_(CredentialSource::Of(options)),
      timeout_(options.session_timeout),
      loop_(loop),
      use_(std::move(use)) {}

void PasswordReload::Start(Done done) {
  {
    const MutexLock lock(&mu_);
    if (!is_stopped_) {
      // The destructor waits for the read (kWait), because a password function
      // may use objects that are destroyed with the backend.
      if (read_ == nullptr) {
        read_ = std::make_unique<Read>("cannot load the password",
                                       Read::OnDestroy::kWait,
                                       [this] { return source_.Load(); });
      }
      waiting_.push_back(std::move(done));
      deadline_ = std::min(deadline_, PollLoop::Now() + timeout_);
      return loop_->Wake();
    }
  }
  std::move(done)(BackendDestroyedError());
}

void PasswordReload::Stop() {
  {
    const MutexLock lock(&mu_);
    is_stopped_ = true;
  }
  Finish(BackendDestroyedError());
}

PollLoop::Wait PasswordReload::Next() {
  const MutexLock lock(&mu_);
  if (read_ == nullptr) return {-1, 0, deadline_};
  // A read that could not start has a result, but no descriptor.
  if (read_->result().has_value())
    return {-1, 0, MonotonicTime::InfinitePast()};
  return {read_->fd(), POLLIN, deadline_};
}

void PasswordReload::Ready(int /*events*/) {
  std::optional<Read::Result> result;
  {
    const MutexLock lock(&mu_);
    if (read_ != nullptr) result = read_->result();
    if (result.has_value()) read_ = nullptr;
  }
  if (!result.has_value()) {  // The read goes on, and serves the next caller.
    return Finish(absl::UnavailableError(absl::StrCat(
        "loading it takes longer than ", absl::FormatDuration(timeout_))));
  }
  if (result->ok()) use_((*result)->password);
  Finish(result->status());
}

void PasswordReload::Finish(const absl::Status& status) {
  std::vector<Done> waiting;
  {
    const MutexLock lock(&mu_);
    waiting.swap(waiting_);
    deadline_ = MonotonicTime::InfiniteFuture();
  }
  const absl::Status explained = WithContext(
      "ZooKeeper denies access, and the password cannot be read again", status);
  for (Done& done : waiting) std::move(done)(explained);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
