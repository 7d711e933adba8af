// SPDX-License-Identifier: Apache-2.0

#include "src/cli/ring/member_row.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/cli/ring/ring_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

class RowScanner {
 public:
  RowScanner(std::string_view line, char table_separator)
      : line_(line), rest_(line), table_separator_(table_separator) {}

  absl::StatusOr<MemberRow> Scan() {
    SkipBlanks();
    row_.has_dash = Take("- ");
    if (row_.has_dash || Take("|")) row_.is_plain = false;
    for (SkipBlanks(); !rest_.empty() && !AtComment(); SkipBlanks()) {
      if (std::max(separators_, words_.size()) > kMembersMax) {
        return absl::InvalidArgumentError(absl::StrCat(
            "the line has too many fields; the limit is ", kMembersMax));
      }
      if (!AtSeparator()) {
        absl::StatusOr<std::string> word = Word();
        if (!word.ok()) return word.status();
        words_.push_back({separators_, *std::move(word)});
        continue;
      }
      if (separators_ > 0 && row_.separator != rest_[0]) {
        return absl::InvalidArgumentError(
            "the line mixes separators; quote a field that contains one");
      }
      row_.separator = rest_[0];
      row_.is_plain = false;
      rest_.remove_prefix(1);
      ++separators_;
    }
    row_.comment = rest_;
    // "node 7,," is one cell of a table, but an id and a weight in a list.
    const bool in_table = separators_ > 0 && row_.separator == table_separator_;
    const size_t cells = words_.empty() ? 1 : words_.back().cell + 1;
    if (cells == 1 && !in_table) {
      MakeFieldsOfWords();
    } else {
      MakeFieldsOfCells(cells);
    }
    while (!row_.fields.empty() && row_.fields.back().empty()) {
      row_.fields.pop_back();
    }
    return std::move(row_);
  }

 private:
  static constexpr std::string_view kNoBreakSpace = "\u00A0";

  // Words are kept apart from their cells, so that an empty cell takes no
  // memory until the whole line has proved valid.
  struct CellWord {
    size_t cell;
    std::string text;
  };

  void MakeFieldsOfWords() {
    row_.separator = ' ';
    row_.fields.reserve(words_.size());
    for (CellWord& word : words_) row_.fields.push_back(std::move(word.text));
  }

  void MakeFieldsOfCells(size_t cells) {
    row_.fields.resize(cells);
    std::optional<size_t> previous_cell;
    for (const CellWord& word : words_) {
      absl::StrAppend(&row_.fields[word.cell],
                      previous_cell == word.cell ? " " : "", word.text);
      previous_cell = word.cell;
    }
  }

  bool At(std::string_view text) const {
    return rest_.substr(0, text.size()) == text;
  }
  bool Take(std::string_view text) {
    if (!At(text)) return false;
    rest_.remove_prefix(text.size());
    return true;
  }
  // REQUIRES: !rest_.empty().
  bool AtSeparator() const {
    const char c = rest_[0];
    return c == ',' || c == ';' || c == '|' ||
           (c == '\t' && table_separator_ == '\t');
  }
  // A '#' right after a separator is data, such as a spreadsheet's "#N/A".
  bool AtComment() const {
    const size_t at = line_.size() - rest_.size();
    if (!At("#") || at == 0) return At("#");
    return line_[at - 1] == ' ' ||
           (line_[at - 1] == '\t' && table_separator_ != '\t');
  }
  bool AtWordEnd() const {
    return rest_.empty() || AtSeparator() || rest_[0] == ' ' ||
           rest_[0] == '\t' ||
           (rest_[0] == kNoBreakSpace[0] && At(kNoBreakSpace));
  }

  void SkipBlanks() {
    while (!rest_.empty() && AtWordEnd() && !AtSeparator()) {
      if (Take(kNoBreakSpace)) {
        row_.is_plain = false;
      } else {
        rest_.remove_prefix(1);
      }
    }
  }

  absl::StatusOr<std::string> Word() {
    for (const char* const quote : {"\"", "'", "`"}) {
      if (Take(quote)) return QuotedWord(quote);
    }
    if (At("\u201C") || At("\u201E") || At("\u2018")) {
      return absl::InvalidArgumentError(
          "a curly quote; remove it, or use a straight one");
    }
    const std::string_view start = rest_;
    // If the fields are not separated by commas or blanks, the comma of "2,0"
    // is a decimal comma.
    const char separator =
        row_.separator == ' ' ? table_separator_ : row_.separator;
    if (separator != ' ' && separator != ',') {
      const std::string_view cell =
          rest_.substr(0, rest_.find_first_of(";|\t "));
      if (WeightOf(cell).has_value() || MayBeThousands(cell))
        rest_.remove_prefix(cell.size());
    }
    while (!AtWordEnd()) rest_.remove_prefix(1);
    return std::string(start.substr(0, start.size() - rest_.size()));
  }

  // As in CSV, a doubled quote stands for one.
  absl::StatusOr<std::string> QuotedWord(std::string_view close) {
    row_.is_plain = false;
    row_.has_quotes = true;
    std::string word;
    while (true) {
      const size_t end = rest_.find(close);
      if (end == rest_.npos) {
        return absl::InvalidArgumentError("a quote is not closed");
      }
      word += rest_.substr(0, end);
      rest_.remove_prefix(end + close.size());
      if (AtWordEnd()) return word;
      if (!Take(close)) {
        return absl::InvalidArgumentError("text follows a closing quote");
      }
      word += close;
    }
  }

  const std::string_view line_;
  std::string_view rest_;
  const char table_separator_;
  size_t separators_ = 0;
  std::deque<CellWord> words_;
  MemberRow row_;
};

}  // namespace

absl::StatusOr<MemberRow> SplitRow(std::string_view line,
                                   char table_separator) {
  return RowScanner(line, table_separator).Scan();
}

std::optional<Column> ColumnNamed(const std::string& heading) {
  const std::string name = absl::AsciiStrToLower(heading);
  for (const char* const id : {"id", "name", "node", "host", "hostname",
                               "server", "member", "address"}) {
    if (name == id || name == absl::StrCat(id, "s")) return kIdColumn;
  }
  if (name == "weight") return kWeightColumn;
  if (name == "zone") return kZoneColumn;
  return std::nullopt;
}

bool IsHostAndPort(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == text.npos || colon == 0) return false;
  const uint32_t port = NumberOf(text.substr(colon + 1)).value_or(0);
  return port > 0 && port <= 65535 &&
         (text.find(':') == colon ||
          (text[0] == '[' && text[colon - 1] == ']'));
}

bool MayBeThousands(std::string_view text) {
  const size_t point = text.find_first_of(".,");
  return point <= 3 && text.size() == point + 4 &&
         NumberOf(text.substr(0, point)) > 0U &&
         NumberOf(text.substr(point + 1)).has_value();
}

// Applies the exponent by moving the decimal point in the text, because a
// double would round off a small fraction.
std::optional<uint32_t> WeightOf(std::string_view text) {
  constexpr size_t kDigitsMax = 64;
  if (MayBeThousands(text)) return std::nullopt;
  const size_t e = text.find_first_of("eE");
  std::string_view power = e == text.npos ? "0" : text.substr(e + 1);
  const bool is_negative = power.substr(0, 1) == "-";
  if (is_negative || power.substr(0, 1) == "+") power.remove_prefix(1);
  const size_t shift = NumberOf(power).value_or(kDigitsMax);
  std::string digits(text.substr(0, e));
  size_t point = std::min(digits.find_first_of(".,"), digits.size());
  if (point == 0 || point + 1 == digits.size() || shift >= kDigitsMax ||
      (is_negative && shift > point))
    return std::nullopt;
  digits.erase(point, 1);
  point = is_negative ? point - shift : point + shift;
  if (digits.find_first_not_of('0', point) != digits.npos) return std::nullopt;
  digits.resize(point, '0');
  const std::optional<uint32_t> weight = NumberOf(digits);
  return weight == 0U ? std::nullopt : weight;
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
