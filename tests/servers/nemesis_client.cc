// SPDX-License-Identifier: Apache-2.0

#include "tests/servers/nemesis_client.h"

#include <sys/socket.h>
#include <unistd.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/backoff.h"
#include "tests/servers/nemesis.h"
#include "tests/support/countdown.h"
#include "tests/support/real_time.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/monotonic_time.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
namespace {

class Client {
 public:
  Client(LockBackend* backend, int socket, uint64_t seed,
         std::optional<absl::Duration> writer_ttl)
      : socket_(socket),
        random_(seed),
        locks_(NewLockClient(backend, kNemesisTtl)),
        patient_(writer_ttl ? NewLockClient(backend, *writer_ttl) : nullptr) {}

  bool Run() {
    while (true) {
      const auto lock = static_cast<uint8_t>(
          must_write_ ? kNemesisSharedLock : random_.Next() % kNemesisLocks);
      switch (Ask({NemesisMessage::kAsks, lock})) {
        case Heard::kNothing:
          return false;
        case Heard::kEnd:
          return true;
        case Heard::kGoOn:
          break;
      }
      if (OneOf(4)) RunJob();
      absl::StatusOr<Lease> lease = Take(lock);
      if (lease.ok() && !Use(lock, *std::move(lease))) return false;
    }
  }

 private:
  static constexpr int kThreads = 2;  // Of the executor.
  enum class Heard { kGoOn, kEnd, kNothing };

  std::unique_ptr<LockClient> NewLockClient(LockBackend* backend,
                                            absl::Duration ttl) const {
    LockClientOptions options;
    options.lease.ttl = ttl;
    options.lease.renew_after = 0.3 * ttl;
    options.lease.request_timeout = 0.3 * ttl;
    options.lease.retry_min = absl::Milliseconds(10);
    options.lease.retry_max = absl::Milliseconds(200);
    return *LockClient::Create(executor_.get(), backend,
                               absl::StrCat("client ", getpid()), options);
  }

  absl::StatusOr<Lease> Take(uint8_t lock) {
    const std::string name = NemesisLock(lock);
    const absl::Duration wait = absl::Milliseconds(700);
    if (lock != kNemesisSharedLock) return locks_->Lock(name, wait);
    if (!must_write_ && !OneOf(5))
      return locks_->LockShared(name, wait, kNemesisLimit);
    // A writer makes 130 requests. The shorter wait may end among them.
    if (patient_ == nullptr) return locks_->Lock(name, 4 * wait);
    absl::StatusOr<Lease> lease = patient_->Lock(name, 30 * wait);
    if (lease.ok()) must_write_ = false;
    return lease;
  }

  // As a host whose clock is up to three periods ahead. Some stores refuse it.
  void RunJob() {
    NemesisMessage message = {NemesisMessage::kRuns, 0};
    message.period = absl::ToInt64Seconds(executor_->Now() - MonotonicTime()) +
                     static_cast<int64_t>(random_.Next() % 4);
    const auto lease =
        locks_->LockOncePer("job", absl::Seconds(1), absl::ZeroDuration(),
                            {false, absl::FromUnixSeconds(message.period)});
    if (lease.ok() && lease->has_value()) Tell(message);
  }

  // Writes a few times, or for longer than a lease lasts without renewal;
  // sometimes without a look at whether it still holds it, as who is stopped
  // between the two does.
  bool Use(uint8_t lock, Lease lease) {
    const auto reported = std::make_shared<Event>();
    lease.OnLost([reported](absl::Status) { reported->Notify(); });
    const FencingToken token = lease.fencing_token();
    const int slot = lease.slot();
    Tell({NemesisMessage::kHas, lock, token, {}, {}, slot});
    const bool looks = !OneOf(8);
    const uint64_t writes = random_.Next() % (OneOf(4) ? 200 : 6);
    for (uint64_t i = 0; i < writes; ++i) {
      const MonotonicTime looked_at = executor_->Now();
      if (looks && !lease.CheckHeld().ok()) {
        Tell({NemesisMessage::kLost, lock, token, looked_at,
              Lateness(reported.get())});
        return true;
      }
      const auto kind =
          looks ? NemesisMessage::kHolds : NemesisMessage::kWrites;
      if (Ask({kind, lock, token, looked_at, {}, slot}) == Heard::kNothing)
        return false;
      Work(absl::Microseconds(random_.Next() % 20'000));
    }
    // Sometimes without waiting for the answer.
    if (OneOf(2)) lease.Release().IgnoreError();
    return true;
  }

  // How long `event` takes from now on, at most kToldWithin. By turns in which
  // all of the executor's threads take part: while the one that it comes from
  // is stopped, or the machine busy with others, there are none.
  absl::Duration Lateness(Event* event) {
    constexpr absl::Duration kTurn = absl::Milliseconds(1);
    absl::Duration late;
    while (!event->HasHappened() && late < kToldWithin) {
      Turn(kTurn);
      late += kTurn;
    }
    return late;
  }

  void Turn(absl::Duration duration) {
    const auto all = std::make_shared<Countdown>(kThreads + 1);
    const auto meet = [all] { all->ArriveAndWait(); };
    const MonotonicTime when = executor_->Now() + duration;
    for (int i = 0; i < kThreads; ++i) executor_->PostAt(when, meet);
    meet();
  }

  void Work(absl::Duration duration) {
    Event done;
    executor_->PostAt(executor_->Now() + duration, [&done] { done.Notify(); });
    done.Wait();
  }

  bool OneOf(uint64_t many) { return random_.Next() % many == 0; }

  void Tell(const NemesisMessage& message) const {
    if (send(socket_, &message, sizeof message, MSG_NOSIGNAL) < 0) _exit(1);
  }

  Heard Ask(const NemesisMessage& message) const {
    Tell(message);
    NemesisAnswer answer;
    if (recv(socket_, &answer, sizeof answer, 0) != sizeof answer) {
      return Heard::kNothing;
    }
    return answer == NemesisAnswer::kEnd ? Heard::kEnd : Heard::kGoOn;
  }

  const int socket_;
  internal::SplitMix64 random_;
  std::unique_ptr<ThreadExecutor> executor_ =
      *ThreadExecutor::Create({kThreads});
  const std::unique_ptr<LockClient> locks_;
  const std::unique_ptr<LockClient> patient_;
  bool must_write_ = patient_ != nullptr;
};

}  // namespace

std::string NemesisLock(int lock) {
  return absl::StrCat("lock ", lock,
                      lock == kNemesisSharedLock ? "#shared" : "");
}

bool RunNemesisClient(LockBackend* backend, int socket, uint64_t seed,
                      std::optional<absl::Duration> writer_ttl) {
  return Client(backend, socket, seed, writer_ttl).Run();
}

}  // namespace trivet
