// SPDX-License-Identifier: Apache-2.0
//
// PollLoop: the I/O thread of a network adapter. It waits for its clients' file
// descriptors and deadlines, and calls the clients that are ready.
//
//   Next() of each client --> ppoll --> Ready() of each ready client
//      ^                                   |
//      +-----------------------------------+   Wake() interrupts ppoll
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_IO_POLL_LOOP_H_
#define TRIVET_SRC_IO_POLL_LOOP_H_

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/progress_counter.h"
#include "src/internal/wait.h"
#include "src/io/background_thread.h"
#include "trivet/config.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class PollLoop {
 public:
  struct Wait {
    int fd = -1;       // -1 means to wait only for `until`.
    short events = 0;  // POLLIN, POLLOUT. NOLINT(google-runtime-int)
    MonotonicTime until = MonotonicTime::InfiniteFuture();
  };

  // Called on the loop's thread, with no mutex held.
  class Client {
   public:
    virtual Wait Next() = 0;

    // `events` is poll's revents, or 0 if only the deadline has passed.
    virtual void Ready(int events) = 0;

   protected:
    ~Client() = default;
  };

  PollLoop() = default;
  ~PollLoop() { Stop(); }
  PollLoop(const PollLoop&) = delete;
  PollLoop& operator=(const PollLoop&) = delete;

  // Call this once. Returns kResourceExhausted if a descriptor or thread cannot
  // be created.
  absl::Status Start(std::vector<Client*> clients);

  // Serves `client` too, for as long as it exists. REQUIRES: called before
  // Start or on the loop's thread.
  void Add(std::weak_ptr<Client> client) {
    added_.push_back(std::move(client));
  }

  // Joins the thread. REQUIRES: not on the loop's thread.
  void Stop();

  // Makes the loop call Next() on all clients again. REQUIRES: started, and not
  // called from Next().
  void Wake();

  bool OnOwnThread() const { return thread_.IsCurrent(); }

  // Rises whenever a client's descriptor has something to read.
  const ProgressCounter& progress() const { return progress_; }

  // Waits on the calling thread. Returns whether the descriptor became ready.
  static bool Block(const Wait& wait);

  // Sleeps on the calling thread. It is for protocols that need time to pass.
  static void Pause(absl::Duration span) { Block({-1, 0, Now() + span}); }

  // Returns the time of a clock that keeps counting while the machine is
  // suspended.
  static MonotonicTime Now();

 private:
  void Run();

  std::vector<Client*> clients_;
  std::vector<std::weak_ptr<Client>> added_;
  int wake_ = -1;  // An eventfd.
  ProgressCounter progress_;
  BackgroundThread thread_;
  std::atomic<bool> stopping_{false};
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_IO_POLL_LOOP_H_
