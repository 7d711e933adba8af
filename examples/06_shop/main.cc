// SPDX-License-Identifier: Apache-2.0
//
// A shop that must not lose a cent. Kill it at any moment and run it again:
// every order still takes effect once. See README.md.

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <system_error>
#include <tuple>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "shop.h"
#include "trivet/ring.h"

namespace shop {
namespace {

namespace fs = std::filesystem;

constexpr char kUsage[] = R"(--orders FILE --data DIR [option ...]

  --orders FILE         CSV: order_id,customer,sku,quantity,unit_price_cents
  --data DIR            the shop's whole state; made if missing
  --leases URL          elects the coordinator: redis://HOST, ... (memory:)
  --opening-balance N   cents of every customer (300000)
  --opening-stock N     units of every SKU (2000)
  --in-flight N         orders under way at once (128)
  --lease-ms N          the coordinator's lease (1500)
  --seed N              which node is restarted (1)
  --progress N          a line every N orders (every quarter)
  --audit               only audit DIR

Exits with 0 if the audit passed, 1 if it failed, 2 if the arguments or the
directory are wrong, and 3 if it could not go on.)";

Options ParseOptions(const std::vector<std::string>& words) {
  Options o;
  const std::map<std::string, std::string*> texts = {
      {"--orders", &o.orders}, {"--data", &o.data}, {"--leases", &o.leases}};
  const std::map<std::string, std::tuple<int64_t*, int64_t, int64_t>> numbers =
      {{"--opening-balance", {&o.opening_balance, 0, INT64_MAX}},
       {"--opening-stock", {&o.opening_stock, 0, INT64_MAX}},
       {"--in-flight", {&o.in_flight, 1, 4096}},
       {"--lease-ms", {&o.lease_ms, 100, 60'000}},
       {"--seed", {&o.seed, 0, INT64_MAX}},
       {"--progress", {&o.progress, 1, INT64_MAX}}};
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& name = words[i];
    if (name == "--help" || name == "-h") Quit(kPassed, kUsage);
    if (name == "--audit") {
      o.audit = true;
    } else if (texts.count(name) + numbers.count(name) == 0) {
      Quit(kWrongInput, "no option ", name, "; try --help");
    } else if (++i == words.size()) {
      Quit(kWrongInput, name, " needs a value");
    } else if (texts.count(name) > 0) {
      *texts.at(name) = words[i];
    } else if (const auto [value, min, max] = numbers.at(name);
               !absl::SimpleAtoi(words[i], value) || *value < min ||
               *value > max) {
      Quit(kWrongInput, name, " is '", words[i], "'; it must be a number from ",
           min, " to ", max);
    }
  }
  if (o.orders.empty() || o.data.empty())
    Quit(kWrongInput, "--orders FILE and --data DIR are needed; try --help");
  return o;
}

// Makes the folder, checks that it is this shop's, and locks it until the exit.
void TakeFolder(const std::string& data) {
  std::error_code error;
  if (fs::create_directories(data, error))
    fs::permissions(data, fs::perms::owner_all, error);
  for (const auto& entry :
       error ? fs::directory_iterator() : fs::directory_iterator(data, error)) {
    const std::string name = entry.path().filename();
    if (name == "settings" || name == "logs" || name.find("node-") == 0)
      continue;
    Quit(kWrongInput, data, " holds ", name, "; name a new directory");
  }
  if (error) Quit(kWrongInput, "cannot use ", data, ": ", error.message());
  if (flock(open(data.c_str(), O_RDONLY | O_CLOEXEC), LOCK_EX | LOCK_NB) != 0)
    Quit(kGaveUp, data, " is in use by another shop");
}

// A folder is for one list of orders and one pair of opening amounts.
std::string SettingsOf(const Shop& shop) {
  std::string all;
  for (const Order& o : shop.orders)
    absl::StrAppend(&all, o.id, o.account, o.stock, ",", o.units, ",", o.cents);
  return absl::StrCat("orders ", absl::Hex(shop.ring.TokenOf(all)),
                      ", opening balance ", shop.options.opening_balance,
                      ", opening stock ", shop.options.opening_stock);
}

int Main(const Options& options) {
  trivet::HashRing::Builder nodes;
  nodes.Add("node-1").Add("node-2").Add("node-3");
  Shop shop = {options, ReadOrders(options.orders), OrQuit(nodes.Build())};
  for (const Order& order : shop.orders) {
    shop.opening[order.account] = options.opening_balance;
    shop.opening[order.stock] = options.opening_stock;
  }
  const auto limit = INT64_MAX / std::max<size_t>(shop.opening.size(), 1);
  if (static_cast<uint64_t>(options.opening_balance) > limit)
    Quit(kWrongInput, "--opening-balance is too large; the limit is ", limit);
  TakeFolder(options.data);

  // Once the settings are stored, a missing file is an error, not a new node.
  const std::string settings = SettingsOf(shop);
  const std::string path = options.data + "/settings";
  std::string stored;
  std::getline(std::ifstream(path), stored);
  shop.is_new = stored.empty();
  if (shop.is_new && options.audit) Quit(kWrongInput, "there is no ", path);
  if (!shop.is_new && stored != settings)
    Quit(kWrongInput, path, " says ", stored, "; you asked for ", settings);
  const auto store_settings = [&] {
    if (!(std::ofstream(path) << settings << std::flush))
      Quit(kGaveUp, "cannot write ", path);
  };
  OpenLedgers(shop);
  if (!options.audit) Sell(shop, store_settings);
  return Audit(shop) ? kPassed : kFailed;
}

}  // namespace
}  // namespace shop

// NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc may end the process.
int main(int argc, char** argv) {
  std::signal(SIGXFSZ, SIG_IGN);  // Reported like a full disk.
  return shop::Main(shop::ParseOptions({argv + 1, argv + argc}));
}
