// SPDX-License-Identifier: Apache-2.0
//
// Reads a CSV file of orders, as editors and spreadsheets save it.

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <map>
#include <optional>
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
  return fields;
}

// Where the five values are on a line.
struct Columns {
  std::array<size_t, 5> at = {0, 1, 2, 3, 4};
  size_t count = 5;
};

// Returns the place of a column's name in kHeader. Only its letters count.
std::optional<size_t> ColumnNamed(const std::string& field) {
  constexpr std::array<const char*, 5> kNames = {
      " orderid order id orderno ordernumber ",
      " customer customerid customername client ", " sku item product ",
      " quantity qty units ", " unitpricecents unitpriceincents "};
  std::string word;
  for (const char c : absl::AsciiStrToLower(field)) {
    if (c >= 'a' && c <= 'z') word += c;
  }
  for (size_t i = 0; i < kNames.size() && !word.empty(); ++i) {
    if (absl::StrContains(kNames[i], " " + word + " ")) return i;
  }
  return std::nullopt;
}

// Turns "2.0", "2,00" and "2E+00" into "2", and "1,500.00" into "1,500".
// Returns other text unchanged.
std::string WithoutDecimals(const std::string& text) {
  const size_t e = text.find_first_of("eE");
  std::string digits = text.substr(0, e);
  const size_t point = std::min(digits.find_last_of(".,"), digits.size());
  const bool is_grouped = digits.find_first_of(",.' ") < point;
  int power = 0;
  if (e != std::string::npos) {
    // From E+11 on, a spreadsheet has probably rounded the number to fit its
    // cell.
    if (is_grouped || !absl::SimpleAtoi(text.substr(e + 1), &power) ||
        power < 0 || power > 10)
      return text;
  } else if (point + 1 >= text.size() || text.find(text[point]) < point ||
             (point <= (text[0] == '+' ? 4U : 3U) && point + 4 == text.size() &&
              text[0] != '0')) {
    return text;  // It has no decimals, or they may be a group of thousands.
  }
  const size_t size = point + static_cast<size_t>(power);
  digits.erase(point, 1);
  if (digits.find_first_of("0123456789") >= point ||
      digits.find_first_not_of('0', size) != std::string::npos)
    return text;
  digits.resize(size, '0');
  return digits;
}

// A header has words and no number. After the first order, it needs known
// words.
bool IsHeader(const Fields& fields, bool is_first) {
  size_t words = 0;
  size_t known = 0;
  for (const std::string& field : fields) {
    if (field.empty()) continue;
    if (WithoutDecimals(field).find_first_not_of("0123456789+-,.' ") ==
        std::string::npos)
      return false;
    ++words;
    if (ColumnNamed(field).has_value()) ++known;
  }
  return known >= 3 || (is_first && words >= 5);
}

absl::StatusOr<Columns> ParseHeader(const Fields& fields) {
  const Fields names = absl::StrSplit(kHeader, ',');
  Columns columns;
  for (size_t i = 0; i < names.size(); ++i) {
    const auto is_it = [i](const std::string& field) {
      return ColumnNamed(field) == i;
    };
    const auto count = std::count_if(fields.begin(), fields.end(), is_it);
    if (count != 1)
      return Bad("the header has ", count, " columns for ", names[i],
                 "; the columns must be ", kHeader, ", in any order");
    columns.at[i] = static_cast<size_t>(
        std::find_if(fields.begin(), fields.end(), is_it) - fields.begin());
  }
  columns.count = fields.size();
  while (fields[columns.count - 1].empty()) --columns.count;
  if (columns.count > names.size()) columns.count = fields.size();
  return columns;
}

// Removes thousands separators. "1.500" may also be a decimal number, and so
// may "1,500", unless commas separate the fields. Those give
// kFailedPrecondition.
absl::StatusOr<int64_t> ParseNumber(const char* name, const std::string& field,
                                    int64_t least, char separator) {
  const std::string text = WithoutDecimals(field);
  const size_t first = text.find_first_of(",.' ");
  Fields groups = {text};
  if (first != std::string::npos) groups = absl::StrSplit(text, text[first]);
  bool is_whole =
      groups.size() == 1 || (first >= 1 && first <= 3 && text[0] != '0');
  for (size_t i = 1; i < groups.size(); ++i)
    is_whole = is_whole && groups[i].size() == 3;
  int64_t number = 0;
  if (!is_whole || !absl::SimpleAtoi(absl::StrJoin(groups, ""), &number) ||
      number < least)
    return Bad(name, " \"", field.substr(0, 32),
               "\" is not a whole number from ", least);
  if (groups.size() == 2 && text == field &&
      (text[first] == '.' || (text[first] == ',' && separator != ','))) {
    return absl::FailedPreconditionError(absl::StrCat(
        name, " \"", text, "\" may be ", number,
        " or a decimal number; save the numbers without separators"));
  }
  return number;
}

absl::StatusOr<Order> Parse(Fields line, const Columns& columns,
                            char separator) {
  // Beside other columns, a spare field may come from an unquoted "1,000".
  while (columns.count == 5 && line.size() > 5 && line.back().empty())
    line.pop_back();
  if (line.size() != columns.count)
    return Bad(line.size(), " fields instead of ", columns.count);
  Fields fields;
  for (const size_t at : columns.at) fields.push_back(line[at]);
  const Fields names = absl::StrSplit(kHeader, ',');
  for (size_t i = 0; i < 3; ++i) {
    if (fields[i].empty() || fields[i].size() > 64 ||
        std::any_of(fields[i].begin(), fields[i].end(), absl::ascii_iscntrl))
      return Bad(names[i], " must have 1 to 64 bytes and no control character");
  }
  const auto units = ParseNumber("quantity", fields[3], 1, separator);
  const auto price = ParseNumber("unit_price_cents", fields[4], 0, separator);
  if (!units.ok() || !price.ok())
    return units.ok() ? price.status() : units.status();
  if (*price > INT64_MAX / *units)
    return Bad("the amount does not fit into 64 bits");
  Order order = {fields[0], "account:" + fields[1], "stock:" + fields[2]};
  order.units = *units;
  order.cents = *units * *price;
  return order;
}

// Returns the text with "\n" as its line ending, and " " as its only blank.
std::string ReadText(const std::string& path) {
  errno = 0;
  std::ostringstream bytes;
  bytes << std::ifstream(path, std::ios::binary).rdbuf();
  if (!bytes && errno != 0)
    Quit(kWrongInput, "cannot read ", path, ": ",
         std::generic_category().message(errno));
  std::string text = bytes.str();
  if (absl::StrContains(text.substr(0, 64), '\0'))
    Quit(kWrongInput, path,
         " is UTF-16 or no text at all; save it as CSV in UTF-8");
  std::vector<std::pair<std::string, std::string>> plain = {
      {"\r\n", "\n"}, {"\r", "\n"},   {"\uFEFF", ""},
      {"\u200B", ""}, {"\u2060", ""}, {"\u2019", "'"}};
  for (const char* const blank :
       {"\u00A0", "\u1680", "\u2000", "\u2001", "\u2002", "\u2003", "\u2004",
        "\u2005", "\u2006", "\u2007", "\u2008", "\u2009", "\u200A", "\u202F",
        "\u205F", "\u3000"})
    plain.emplace_back(blank, " ");
  absl::StrReplaceAll(plain, &text);
  // In Windows-1252 this byte is a no-break space. In UTF-8 it never follows
  // ASCII.
  for (size_t i = 1; i < text.size(); ++i) {
    if (text[i] == '\xA0' &&
        absl::ascii_isascii(static_cast<unsigned char>(text[i - 1])))
      text[i] = ' ';
  }
  return text;
}

// The one that splits the most of the first lines into five fields or more.
char SeparatorOf(const Fields& lines) {
  std::map<char, int> fits;
  char best = ',';
  for (size_t i = 0; i < lines.size() && i < 100; ++i) {
    for (const char separator : {',', ';', '\t', '|'}) {
      if (Split(lines[i], separator).value_or(Fields()).size() >= 5 &&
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
  Columns columns;
  for (size_t number = 1; number <= lines.size(); ++number) {
    const absl::StatusOr<Fields> fields = Split(lines[number - 1], separator);
    if (fields.ok() && absl::StrJoin(*fields, "").empty()) continue;
    const auto refuse = [&](const absl::Status& why) {
      Quit(kWrongInput, path, ", line ", number, ": ", why.message());
    };
    if (fields.ok() && IsHeader(*fields, orders.empty())) {
      const absl::StatusOr<Columns> header = ParseHeader(*fields);
      if (!header.ok()) refuse(header.status());
      columns = *header;
      continue;
    }
    absl::StatusOr<Order> order =
        fields.ok() ? Parse(*fields, columns, separator) : fields.status();
    if (absl::IsFailedPrecondition(order.status())) refuse(order.status());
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
