// SPDX-License-Identifier: Apache-2.0
//
// Reads the orders from a CSV file in UTF-8.

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cwchar>
#include <fstream>
#include <locale>
#include <map>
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
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "shop.h"

namespace shop {
namespace {

using Fields = std::vector<std::string>;
constexpr char kHeader[] = "order_id,customer,sku,quantity,unit_price_cents";

template <typename... Parts>
absl::Status Bad(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

// Either mistake would give one customer two accounts that look the same.
void CheckText(absl::string_view line, const std::string& place) {
  using Utf8 = std::codecvt<char32_t, char, std::mbstate_t>;
  std::mbstate_t state = {};
  const int valid = std::use_facet<Utf8>(std::locale())
                        .length(state, line.begin(), line.end(), line.size());
  if (static_cast<size_t>(valid) < line.size() || absl::StrContains(line, '\0'))
    Quit(kWrongInput, place, "the text is not UTF-8; save it as CSV in UTF-8");
  for (const char* const blank : {"\u00A0", "\u200B", "\u202F", "\u3000"}) {
    if (absl::StrContains(line, blank))
      Quit(kWrongInput, place, "a no-break or other special space; remove it");
  }
}

// Inside quotes, a comma is text and two quotes stand for one.
absl::StatusOr<Fields> Split(absl::string_view line) {
  Fields fields(1);
  bool is_quoted = false;
  for (size_t i = 0; i < line.size(); ++i) {
    if (line[i] == ',' && !is_quoted) {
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
  return fields;
}

absl::StatusOr<Order> Parse(const Fields& fields) {
  const Fields names = absl::StrSplit(kHeader, ',');
  if (fields.size() != names.size())
    return Bad(fields.size(), " fields instead of ", names.size());
  for (size_t i = 0; i < 3; ++i) {
    if (fields[i].empty() || fields[i].size() > 64 ||
        std::any_of(fields[i].begin(), fields[i].end(), absl::ascii_iscntrl))
      return Bad(names[i], " must have 1 to 64 bytes and no control character");
  }
  Order order = {fields[0], "account:" + fields[1], "stock:" + fields[2]};
  int64_t price = 0;
  if (!absl::SimpleAtoi(fields[3], &order.units) || order.units < 1)
    return Bad(names[3], " \"", fields[3], "\" is not a whole number from 1");
  if (!absl::SimpleAtoi(fields[4], &price) || price < 0)
    return Bad(names[4], " \"", fields[4], "\" is not a whole number from 0");
  if (price > INT64_MAX / order.units)
    return Bad("the amount does not fit into 64 bits");
  order.cents = order.units * price;
  return order;
}

Fields ReadLines(const std::string& path) {
  std::ifstream file(path);
  Fields lines;
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  if (!file.eof()) {
    Quit(kWrongInput, "cannot read ", path, ": ",
         std::generic_category().message(errno));
  }
  if (lines.empty()) Quit(kWrongInput, path, " is empty");
  if (absl::StartsWith(lines[0], "\uFEFF")) lines[0].erase(0, 3);
  return lines;
}

}  // namespace

std::vector<Order> ReadOrders(const std::string& path) {
  const Fields lines = ReadLines(path);
  for (size_t i = 0; i < lines.size(); ++i)
    CheckText(lines[i], absl::StrCat(path, ", line ", i + 1, ": "));
  if (absl::StrJoin(Split(lines[0]).value_or(Fields()), ",") != kHeader) {
    Quit(kWrongInput, path, ", line 1: the header must be ", kHeader,
         ", with commas, and end in LF or CRLF");
  }
  std::vector<Order> orders;
  std::map<std::string, size_t> line_of;
  Fields skipped;
  for (size_t number = 2; number <= lines.size(); ++number) {
    const absl::StatusOr<Fields> fields = Split(lines[number - 1]);
    if (fields.ok() && absl::StrJoin(*fields, "").empty()) continue;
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
  if (skipped.size() > orders.size())
    Quit(kWrongInput, orders.empty() ? "no line of " : "less than half of ",
         path, " has the form ", kHeader);
  return orders;
}

}  // namespace shop
