// SPDX-License-Identifier: Apache-2.0
//
// PemWatcher: a thread that reloads a transport's certificate when its files
// change. It polls their contents, which also works for renamed files, links
// and mounted secrets.
//
// Thread safety: Start, then Stop from any thread.

#ifndef TRIVET_SRC_ADAPTERS_GRPC_PEM_WATCHER_H_
#define TRIVET_SRC_ADAPTERS_GRPC_PEM_WATCHER_H_

#include <functional>
#include <mutex>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/notification.h"
#include "src/io/background_thread.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PemWatcher {
 public:
  // Calls `reload` once per interval, until Stop. `reload` must do nothing if
  // the files have not changed.
  absl::Status Start(std::function<void()> reload) {
    return thread_.Start([this, check = std::move(reload)] {
      while (!stop_.WaitForNotificationWithTimeout(kInterval)) check();
    });
  }

  void Stop() {
    std::call_once(stopped_, [this] {
      stop_.Notify();
      thread_.Join();
    });
  }

 private:
  static constexpr absl::Duration kInterval = absl::Seconds(2);

  Notification stop_;
  std::once_flag stopped_;
  BackgroundThread thread_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_GRPC_PEM_WATCHER_H_
