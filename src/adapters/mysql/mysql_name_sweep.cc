// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_name_sweep.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/substitute.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/store/name_sweep.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// $0 is the time before which a row is old, and the result's second column has
// it if the row is. The record of a cron job ends in a year, so it stays.
constexpr char kReadPage[] = R"sql(
SELECT name, IF(GREATEST(token, expires) < $0, $0, 0) FROM trivet_lease
WHERE name > $1 ORDER BY name LIMIT $2)sql";

// The names are listed, so that the statement locks no other row.
constexpr char kDeleteOld[] = R"sql(
UPDATE trivet_lease SET token = GREATEST(token, $0) WHERE name = '';
DELETE FROM trivet_lease WHERE name IN $1 AND GREATEST(token, expires) < $0)sql";

}  // namespace

MysqlReply SweepMysqlNames(MysqlConnection& mysql, const std::string& after,
                           std::string* last) {
  const std::string day_ago = absl::Substitute(
      "$0 - $1", kMysqlNow, absl::ToInt64Microseconds(NameSweep::kKeptFor));
  MysqlReply page = mysql.Run(absl::Substitute(
      kReadPage, day_ago, MysqlBytes(after), NameSweep::kRowsPerStep));
  std::vector<std::string> old;
  int64_t old_before = 0;
  for (const std::vector<std::string>& row : page.rows) {
    int64_t before = 0;
    if (row.size() != 2 || !absl::SimpleAtoi(row[1], &before) || before <= 0)
      continue;
    old.push_back(row[0]);
    old_before = before;
  }
  const bool is_full = page.rows.size() == size_t{NameSweep::kRowsPerStep};
  *last = is_full && !page.rows.back().empty() ? page.rows.back()[0] : "";
  if (old.empty()) return page;
  return mysql.Run(absl::Substitute(kDeleteOld, old_before, MysqlList(old)));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
