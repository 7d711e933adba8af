// SPDX-License-Identifier: Apache-2.0
//
// The parts of the shop. README.md says how they fit together.

#ifndef TRIVET_EXAMPLES_06_SHOP_SHOP_H_
#define TRIVET_EXAMPLES_06_SHOP_SHOP_H_

#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "trivet/ring.h"
#include "trivet/service.h"

namespace shop {

enum Exit { kPassed, kFailed, kWrongInput, kGaveUp };

// Prints a whole line at once, so that any thread may call it.
template <typename... Parts>
void Say(const Parts&... parts) {
  std::cout << absl::StrCat(parts..., "\n") << std::flush;
}

// Exiting without destructors is safe: it is no worse than kill -9.
template <typename... Parts>
[[noreturn]] void Quit(Exit status, const Parts&... parts) {
  std::ostream& out = status == kPassed ? std::cout : std::cerr;
  out << absl::StrCat("shop: ", parts..., "\n") << std::flush;
  std::_Exit(status);
}

inline void Check(const absl::Status& status) {
  if (!status.ok()) Quit(kGaveUp, status.message());
}

template <typename T>
T OrQuit(absl::StatusOr<T> result) {
  Check(result.status());
  return *std::move(result);
}

struct Options {
  std::string orders, data, leases;
  int64_t opening_balance = 300'000;
  int64_t opening_stock = 2000;
  int64_t in_flight = 128;
  int64_t lease_ms = 1500;
  int64_t seed = 1;
  int64_t progress = 0;
  bool audit = false;
};

// An order changes two items: a customer's account and a product's stock.
struct Order {
  std::string id;
  std::string account;  // Such as "account:ann".
  std::string stock;    // Such as "stock:tea".
  int64_t units = 0;
  int64_t cents = 0;
  // What the customer was told: the results of a commit, or a refusal.
  std::optional<trivet::CommitResult> answer = {};
};

using Amounts = std::map<std::string, int64_t>;  // By item.

struct Shop {
  Options options;
  std::vector<Order> orders;
  trivet::HashRing ring;  // Places each item on a node.
  Amounts opening = {};
  bool is_new = false;  // Its files may be created.
  // A ledger is the SQLite file of one node.
  std::map<std::string, std::unique_ptr<trivet::SqliteResource>> ledgers = {};
};

std::vector<Order> ReadOrders(const std::string& path);
void OpenLedgers(Shop& shop);
std::vector<trivet::Branch> BranchesOf(const Order& order, const Shop& shop);
void Sell(Shop& shop, const std::function<void()>& on_created);
bool Audit(const Shop& shop);

}  // namespace shop

#endif  // TRIVET_EXAMPLES_06_SHOP_SHOP_H_
