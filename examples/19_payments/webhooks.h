// SPDX-License-Identifier: Apache-2.0
//
// The state of a payment at a provider such as Adyen, which has no status query
// and sends webhooks instead. Your webhook handler must insert each event into
// the table `webhook`.

#ifndef TRIVET_EXAMPLES_19_PAYMENTS_WEBHOOKS_H_
#define TRIVET_EXAMPLES_19_PAYMENTS_WEBHOOKS_H_

#include <algorithm>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "pool.h"

// Returns the final state of the payment `id`, or an error if no webhook has
// reported a final state yet. Duplicates and the order of arrival don't matter.
inline absl::StatusOr<std::string> StateFromWebhooks(Pool& pool,
                                                     const std::string& id) {
  const auto events =
      pool.Run("SELECT event, success FROM webhook WHERE payment = $1", {id});
  if (!events.ok()) return events.status();
  const auto has = [&](const char* event, bool success) {
    const Row wanted = {event, success ? "t" : "f"};
    return std::find(events->begin(), events->end(), wanted) != events->end();
  };

  // A success outranks every failure, because a second capture or void of the
  // same payment is reported as failed.
  if (has("CAPTURE", true)) return "captured";
  if (has("CANCELLATION", true)) return "voided";
  if (has("EXPIRE", true)) return "expired";
  if (has("CAPTURE", false)) return "declined";

  // A failed void does not show whether the money is held, free or captured.
  if (has("CANCELLATION", false)) {
    return absl::UnavailableError(
        "the provider could not void the payment " + id +
        "; see \"Give up a stuck payment\" in the example's README");
  }
  return absl::UnavailableError("no webhook has reported the end of payment " +
                                id + " yet; if this lasts, check your handler");
}

#endif  // TRIVET_EXAMPLES_19_PAYMENTS_WEBHOOKS_H_
