// SPDX-License-Identifier: Apache-2.0
//
// PollLoop: the thread of an adapter that talks to a server. It waits for its
// clients' descriptors and times, and calls them.
//
//   Next() of each client --> ppoll --> Ready() of those that it is about
//      ^                                   |
//      +-----------------------------------+   Wake(): ask all anew
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_NET_POLL_LOOP_H_
#define TRIVET_SRC_ADAPTERS_NET_POLL_LOOP_H_

#include <atomic>
#include <vector>

#include "absl/status/status.h"
#include "src/adapters/common/background_thread.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class PollLoop {
 public:
  struct Wait {
    int fd = -1;       // -1: for no descriptor.
    short events = 0;  // POLLIN, POLLOUT. NOLINT(google-runtime-int)
    MonotonicTime until = MonotonicTime::InfiniteFuture();
  };

  // Called on the loop's thread, with no lock of the loop's held.
  class Client {
   public:
    virtual Wait Next() = 0;

    // What has happened to the descriptor; 0: the time has come.
    virtual void Ready(int events) = 0;

   protected:
    ~Client() = default;
  };

  PollLoop() = default;
  ~PollLoop() { Stop(); }
  PollLoop(const PollLoop&) = delete;
  PollLoop& operator=(const PollLoop&) = delete;

  // Once. kResourceExhausted: no descriptor or no thread.
  absl::Status Start(std::vector<Client*> clients);

  // Calls nobody any more. REQUIRES: not on the loop's thread.
  void Stop();

  // Next() of some client would answer otherwise now. REQUIRES: started, and
  // not called by a Next().
  void Wake();

  bool OnOwnThread() const { return thread_.IsCurrent(); }

  // Counts also while the machine is suspended.
  static MonotonicTime Now();

 private:
  void Run();

  std::vector<Client*> clients_;
  int wake_ = -1;  // An eventfd.
  BackgroundThread thread_;
  std::atomic<bool> stopping_{false};
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_NET_POLL_LOOP_H_
