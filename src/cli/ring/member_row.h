// SPDX-License-Identifier: Apache-2.0
//
// Splits one line of a members file into fields.

#ifndef TRIVET_SRC_CLI_RING_MEMBER_ROW_H_
#define TRIVET_SRC_CLI_RING_MEMBER_ROW_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

// Bounds the memory for reading a file. The limit on points is not enough,
// because a node may have few points or none.
inline constexpr size_t kMembersMax = size_t{1} << 20;

struct MemberRow {
  std::vector<std::string> fields;  // Without quotes and trailing empty fields.
  char separator = ' ';  // The comma, semicolon, bar or tab; ' ' for blanks.
  bool is_plain = true;  // Nothing but words, blanks and a comment.
  bool has_quotes = false;
  bool has_dash = false;     // Starts like an item of a YAML list.
  std::string_view comment;  // Points into the line, at the '#'.
};

// Splits `line`. `table_separator` is the separator of the table's heading, or
// ' ' if there is no heading. A tab counts as a blank unless it is that
// separator. Drops a list's dash, and a comma or semicolon at the end. Fails
// with kInvalidArgument if a quote is curly, open or misplaced, separators are
// mixed, or there are more than kMembersMax fields.
absl::StatusOr<MemberRow> SplitRow(std::string_view line, char table_separator);

enum Column { kIdColumn, kWeightColumn, kZoneColumn, kOtherColumn };

// Returns the column that a table's heading stands for, in any case.
std::optional<Column> ColumnNamed(const std::string& heading);

// "HOST:PORT" or "[ADDRESS]:PORT". A bare IPv6 address is neither.
bool IsHostAndPort(std::string_view text);

// Whether `text` is like "9.000" or "9,000", whose value depends on the
// country.
bool MayBeThousands(std::string_view text);

// Reads "2", "2.0", "2,00" or "2E+00". nullopt unless the number is whole,
// unambiguous and in 1..2^32 - 1.
std::optional<uint32_t> WeightOf(std::string_view text);

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_CLI_RING_MEMBER_ROW_H_
