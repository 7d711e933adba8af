// SPDX-License-Identifier: Apache-2.0
//
// Reads a CSV file of orders, as editors and spreadsheets save it.

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "shop.h"

namespace shop {
namespace {

using Fields = std::vector<std::string>;
constexpr char kHeader[] = "order_id,customer,sku,quantity,unit_price_cents";

template <typename... Parts>
absl::Status Bad(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

// Inside quotes, a separator is text and two quotes stand for one.
absl::StatusOr<Fields> Split(absl::string_view line, char separator) {
  Fields fields(1);
  bool is_quoted = false;
  for (size_t i = 0; i < line.size(); ++i) {
    if (line[i] == separator && !is_quoted) {
      fields.emplace_back();
    } else if (line[i] != '"' || (is_quoted && line.substr(i, 2) == "\"\"")) {
      fields.back() += line[i];
      if (line[i] == '"') ++i;
    } else if (is_quoted || absl::StripAsciiWhitespace(fields.back()).empty()) {
      is_quoted = !is_quoted;
    } else {
      return Bad("a quote inside a field that is not quoted");
    }
  }
  if (is_quoted) return Bad("a quote is not closed on this line");
  for (std::string& field : fields) absl::StripAsciiWhitespace(&field);
  while (fields.size() > 5 && fields.back().empty()) fields.pop_back();
  return fields;
}

absl::StatusOr<Order> Parse(const Fields& fields) {
  if (fields.size() != 5) return Bad(fields.size(), " fields instead of 5");
  const Fields names = absl::StrSplit(kHeader, ',');
  for (size_t i = 0; i < 3; ++i) {
    if (fields[i].empty() || fields[i].size() > 64 ||
        std::any_of(fields[i].begin(), fields[i].end(), absl::ascii_iscntrl))
      return Bad(names[i], " must have 1 to 64 bytes and no control character");
  }
  Order order = {fields[0], "account:" + fields[1], "stock:" + fields[2]};
  int64_t price = 0;
  if (!absl::SimpleAtoi(fields[3], &order.units) || order.units < 1)
    return Bad("quantity \"", fields[3].substr(0, 32),
               "\" is not a whole number from 1");
  if (!absl::SimpleAtoi(fields[4], &price) || price < 0)
    return Bad("unit_price_cents \"", fields[4].substr(0, 32),
               "\" is not a whole number from 0");
  if (price > INT64_MAX / order.units)
    return Bad("the amount does not fit into 64 bits");
  order.cents = order.units * price;
  return order;
}

// Returns the text with "\n" as its line ending.
std::string ReadText(const std::string& path) {
  errno = 0;
  std::ostringstream bytes;
  bytes << std::ifstream(path, std::ios::binary).rdbuf();
  if (!bytes && errno != 0)
    Quit(kWrongInput, "cannot read ", path, ": ",
         std::generic_category().message(errno));
  const std::string text = bytes.str();
  if (absl::StrContains(text.substr(0, 64), '\0'))
    Quit(kWrongInput, path,
         " is UTF-16 or no text at all; save it as CSV in UTF-8");
  return absl::StrReplaceAll(absl::StripPrefix(text, "\xEF\xBB\xBF"),
                             {{"\r\n", "\n"}, {"\r", "\n"}});
}

// The one that splits the most of the first lines into five fields.
char SeparatorOf(const Fields& lines) {
  std::map<char, int> fits;
  char best = ',';
  for (size_t i = 0; i < lines.size() && i < 100; ++i) {
    for (const char separator : {',', ';', '\t', '|'}) {
      if (Split(lines[i], separator).value_or(Fields()).size() == 5 &&
          ++fits[separator] > fits[best])
        best = separator;
    }
  }
  return best;
}

}  // namespace

std::vector<Order> ReadOrders(const std::string& path) {
  const Fields lines = absl::StrSplit(ReadText(path), '\n');
  const char separator = SeparatorOf(lines);
  std::vector<Order> orders;
  std::map<std::string, size_t> line_of;
  Fields skipped;
  for (size_t number = 1; number <= lines.size(); ++number) {
    const absl::StatusOr<Fields> fields = Split(lines[number - 1], separator);
    const std::string joined =
        absl::AsciiStrToLower(absl::StrJoin(fields.value_or(Fields{"?"}), ","));
    if (joined.find_first_not_of(',') == std::string::npos || joined == kHeader)
      continue;
    if (orders.empty() && absl::StrContains(joined, "unit_price_cents"))
      Quit(kWrongInput, path, ", line ", number, ": the columns must be ",
           kHeader);
    absl::StatusOr<Order> order =
        fields.ok() ? Parse(*fields) : fields.status();
    if (order.ok() && !line_of.emplace(order->id, number).second)
      order =
          Bad("order_id ", order->id, " was used on line ", line_of[order->id]);
    if (order.ok()) {
      orders.push_back(*std::move(order));
    } else {
      skipped.push_back(
          absl::StrCat("  line ", number, ": ", order.status().message()));
    }
  }
  Say(path, ": ", orders.size(), " orders, ", skipped.size(), " lines skipped");
  for (const std::string& line : skipped) Say(line);
  if (orders.empty() && !skipped.empty())
    Quit(kWrongInput, "no line of ", path, " has the form ", kHeader);
  return orders;
}

}  // namespace shop
