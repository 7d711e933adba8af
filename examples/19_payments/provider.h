// SPDX-License-Identifier: Apache-2.0
//
// Provider: the client of the payment API in mock_api.py. Rewrite this class
// for your own provider, and keep the promises in its comments.
// provider_test.cc checks them.

#ifndef TRIVET_EXAMPLES_19_PAYMENTS_PROVIDER_H_
#define TRIVET_EXAMPLES_19_PAYMENTS_PROVIDER_H_

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "http.h"
#include "pool.h"
#include "webhooks.h"

struct Payment {
  std::string id;  // The provider's id.
  // "authorized", or one of the final states: "captured", "declined", "voided"
  // and "expired". Only a captured payment has moved money.
  std::string state;
};

// Thread-safe. An error means that the request may or may not take effect, even
// later. Return an error whenever a reply does not show the payment's state.
class Provider {
 public:
  // `pool` is for the table `webhook`, and must outlive this object.
  Provider(const std::string& url, Pool* pool)
      : url_(url + "/payments"), pool_(pool) {}

  // Identifies the provider and your account there. It is stored with each
  // payment, so it must be the same in every process, and contain no secret.
  const std::string& account() const { return url_; }

  // Returns the body of a request for Authorize. The body is stored in your
  // database, so `card` must be the provider's token, and never a card number.
  // Recovery has only this text, so put the currency in it, if you have
  // several.
  static std::string Request(const std::string& order, const std::string& card,
                             int64_t cents) {
    return absl::StrCat("order=", FormValue(order), "&card=", FormValue(card),
                        "&cents=", cents);
  }

  // Puts a hold on the card, and returns an authorized or declined payment.
  // All calls with one `key` return the same payment, and make only one hold.
  // Most providers capture at once by default, so request a manual capture.
  // A payment that needs the customer's action (3-D Secure) counts as declined.
  absl::StatusOr<Payment> Authorize(const std::string& key,
                                    const std::string& request) const {
    const HttpReply reply = SendHttp(url_, request, key);
    // The hold may exist, and could make the bank decline a try with a new key.
    if (reply.code >= 500) return Parse(SendHttp(url_, request, key));
    if (reply.code == 400) return Payment{"", "declined"};  // It is invalid.
    return Parse(reply);
  }

  // Capture takes the held money, and Void releases it. Both return a payment
  // in a final state, or an error while that state is not known. If the state
  // was final before, it stays. Several processes may repeat a call at once.
  absl::StatusOr<Payment> Capture(const std::string& id) const {
    return End(id, "capture");
  }
  absl::StatusOr<Payment> Void(const std::string& id) const {
    return End(id, "void");
  }

  // Returns the payment's state. It may fail until that state is final.
  absl::StatusOr<Payment> Read(const std::string& id) const {
    const HttpReply reply = SendHttp(url_ + "/" + FormValue(id));
    if (reply.code != 501) return Parse(reply);

    // The mock behaves like Adyen, which has no status query.
    const absl::StatusOr<std::string> state = StateFromWebhooks(*pool_, id);
    if (!state.ok()) return state.status();
    return Payment{id, *state};
  }

 private:
  absl::StatusOr<Payment> End(const std::string& id,
                              const std::string& action) const {
    // This call may be a repetition whose webhook has already arrived. The
    // payment can then be finished even while the provider is down. A client
    // for Stripe does not need this step.
    const absl::StatusOr<std::string> state = StateFromWebhooks(*pool_, id);
    if (state.ok()) return Payment{id, *state};

    const std::string url = url_ + "/" + FormValue(id) + "/" + action;
    // Without a key, Adyen would take a repetition for a second capture.
    const std::string key = action + "-" + FormValue(id);
    const HttpReply reply = SendHttp(url, "", key);
    if (reply.code == 0) return reply.AsError();

    // Only the code 200 comes with the state. Adyen merely accepts the request,
    // and Stripe fails it if the payment has already ended.
    absl::StatusOr<Payment> payment =
        reply.code == 200 ? Parse(reply) : Read(id);

    // Stripe would answer this key with the same 500 for a day. A request
    // without the key is safe there, because a payment can end only once.
    if (reply.code == 500 && IsHeld(payment))
      payment = Parse(SendHttp(url, ""));

    // The request's own error says more than a failure to read the state.
    if (!payment.ok() && reply.code / 100 != 2) return reply.AsError();
    if (IsHeld(payment)) return reply.AsError();
    return payment;
  }

  static bool IsHeld(const absl::StatusOr<Payment>& payment) {
    return payment.ok() && payment->state == "authorized";
  }

  // A reply's body is "ID STATE". A decline has the code 402.
  static absl::StatusOr<Payment> Parse(const HttpReply& reply) {
    if (reply.code != 200 && reply.code != 402) return reply.AsError();
    const std::pair<std::string, std::string> words =
        absl::StrSplit(reply.body, ' ');
    if (words.second == "requires_action")
      return Payment{words.first, "declined"};
    const std::set<std::string> states = {"authorized", "captured", "declined",
                                          "voided", "expired"};
    if (states.count(words.second) == 0) return reply.AsError();
    if (words.first.empty() && words.second != "declined")
      return reply.AsError();
    return Payment{words.first, words.second};
  }

  const std::string url_;
  Pool* const pool_;
};

#endif  // TRIVET_EXAMPLES_19_PAYMENTS_PROVIDER_H_
