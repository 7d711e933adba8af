// SPDX-License-Identifier: Apache-2.0
//
// The relay of the table `outbox`. It sends each committed message at least
// once, in no fixed order, and always with the same idempotency key.

#ifndef TRIVET_EXAMPLES_19_PAYMENTS_OUTBOX_H_
#define TRIVET_EXAMPLES_19_PAYMENTS_OUTBOX_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/time/time.h"
#include "http.h"
#include "pool.h"
#include "trivet/locks.h"

// Sends one message. Its row is deleted only after the API has accepted it.
inline absl::Status Deliver(Pool& pool, const std::string& url,
                            const std::string& key,
                            const std::string& message) {
  const HttpReply reply = SendHttp(url, message, key);
  if (reply.code / 100 == 2)
    return pool.Run("DELETE FROM outbox WHERE key = $1", {key}).status();

  // The message is postponed, so that it does not hold up the others.
  const absl::Status error = reply.AsError();
  const auto postponed = pool.Run(
      "UPDATE outbox SET send_at = now() + '1 minute', last_error = $2 "
      "WHERE key = $1",
      {key, absl::CHexEscape(error.message())});
  if (!postponed.ok()) return postponed.status();
  // An error pauses the relay, which helps only if the API is down or busy.
  const bool is_rejected = reply.code / 100 == 4 && reply.code != 429;
  return is_rejected ? absl::OkStatus() : error;
}

// The work of a LockedWorker, which calls it again a second after an error.
inline absl::Status Relay(Pool& pool, const std::string& url,
                          const trivet::HeldLock& held) {
  while (!held.StopRequested()) {
    // New messages go first, so that rejected messages cannot delay them.
    const auto due = pool.Run(
        "SELECT key, message FROM outbox WHERE send_at <= now() "
        "ORDER BY last_error IS NOT NULL, send_at LIMIT 1");
    if (!due.ok()) return due.status();
    if (due->empty()) held.SleepFor(absl::Seconds(1));
    for (const Row& row : *due) {
      absl::Status sent = Deliver(pool, url, /*key=*/row[0], row[1]);
      if (!sent.ok()) return sent;
    }
  }
  return absl::OkStatus();
}

#endif  // TRIVET_EXAMPLES_19_PAYMENTS_OUTBOX_H_
