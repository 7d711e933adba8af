// SPDX-License-Identifier: Apache-2.0
//
// RedisClient: has scripts run from any thread, over one connection, and does
// not wait for the answer to one before it asks for the next.
//
//   any thread --Run--> RedisConnection --> Redis
//                           |  first in, first out: who waits for an answer
//   loop's thread <--done-- answers, in the order of the questions
//
// What is asked while there is no connection, and no hope of one right now,
// fails at once; what was asked when a connection is lost fails with it, its
// outcome unknown. Nothing that may have happened is asked for twice.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_REDIS_REDIS_CLIENT_H_
#define TRIVET_SRC_ADAPTERS_REDIS_REDIS_CLIENT_H_

#include <cstddef>
#include <deque>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "src/adapters/net/poll_loop.h"
#include "src/adapters/redis/redis_connection.h"
#include "src/adapters/redis/redis_reply.h"
#include "src/adapters/redis/redis_scripts.h"
#include "trivet/adapters/redis/redis_options.h"
#include "trivet/config.h"

namespace trivet {
inline namespace v0_1 {
namespace internal {

class RedisClient final : public PollLoop::Client {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<RedisReply>) &&>;

  // Both must outlive it.
  RedisClient(const RedisOptions* options, PollLoop* loop);

  // Answers all that wait, and all that is asked from then on, with
  // kUnavailable. REQUIRES: the loop has stopped.
  void Close();

  // Runs `script`, with the run of the server as its last argument. `done` is
  // called once, on the loop's thread or inside the call, with no lock held: an
  // error of the server is a Status, as is a question that was not answered.
  void Run(const RedisScript& script, std::vector<std::string> keys,
           std::vector<std::string> arguments, Done done);

  std::vector<std::string> warnings();

  PollLoop::Wait Next() override;
  void Ready(int events) override;

 private:
  struct Question {
    const RedisScript* script = nullptr;  // Null for a PING.
    std::vector<std::string> words;       // That follow it.
    Done done;
    size_t lease_id_at = 0;  // In `words`.
    bool in_full = false;    // The script's text, not its name.
  };
  struct Told {
    Done done;
    absl::StatusOr<RedisReply> reply;
  };

  std::vector<Told> Advance(int events) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Send(Question question, std::vector<Told>* told)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static void Fail(std::deque<Question>* questions, const absl::Status& why,
                   std::vector<Told>* told);

  PollLoop* const loop_;
  absl::Mutex mu_;
  absl::Status closed_ ABSL_GUARDED_BY(mu_);
  RedisConnection connection_ ABSL_GUARDED_BY(mu_);
  std::deque<Question> sent_ ABSL_GUARDED_BY(mu_);
  std::deque<Question> early_ ABSL_GUARDED_BY(mu_);  // Until it is up.
};

}  // namespace internal
}  // namespace v0_1
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_REDIS_REDIS_CLIENT_H_
