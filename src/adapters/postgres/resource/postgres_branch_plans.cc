// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/postgres/resource/postgres_branch_plans.h"

#include <array>
#include <list>
#include <string>

#include "absl/strings/str_cat.h"
#include "src/adapters/postgres/postgres_query.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

namespace {

// A prepared transaction keeps its advisory locks, even across a restart. So
// these locks show whether a branch with the same id or request key is
// prepared. The rows are read by a later statement, whose snapshot includes a
// commit that has just released a lock.
//
// No constraint spans trivet_request and trivet_refusal, so only the key's lock
// keeps a key out of one table while it is in the other. Each writer holds that
// lock from before it reads the tables until its own row is visible.
constexpr char kLockOfId[] = "hashtextextended($4, 0)";
constexpr char kLockOfKey[] =
    "hashtextextended('$0' || $1 || encode($5, 'hex'), 1)";

std::string LockBranchSql(bool has_key) {
  const auto take = [](const char* setting, const char* lock) {
    return absl::StrCat(", set_config('", setting,
                        "', pg_try_advisory_xact_lock(", lock,
                        ")::text, true)");
  };
  return absl::StrCat(
      "SELECT set_config('lock_timeout', $2, true), "
      "set_config('statement_timeout', $3, true)",
      take("trivet.has_id", kLockOfId),
      has_key ? take("trivet.has_key", kLockOfKey) : "");
}

// A serializable transaction takes its snapshot before its first lock, so it
// could miss a key that has just committed. Its reads of trivet's tables would
// also conflict with unrelated branches. So the branch reads them in an earlier
// transaction, and the session holds the locks between the two.
std::string SerializeBranchSql(bool has_key) {
  const auto for_session = [has_key](const char* function) {
    return absl::StrCat(
        "SELECT ", function, "(", kLockOfId, ")",
        has_key ? absl::StrCat(", ", function, "(", kLockOfKey, ")") : "");
  };
  return absl::StrCat(for_session("pg_advisory_lock"),
                      "; COMMIT; BEGIN ISOLATION LEVEL SERIALIZABLE; ",
                      LockBranchSql(has_key), "; ",
                      for_session("pg_advisory_unlock"));
}

constexpr char kReadIsPast[] = R"sql(
  EXISTS (SELECT FROM $0.trivet_marker WHERE participant = $1 AND coordinator = $2
          AND epoch = $3 AND sequence = $4) OR
  EXISTS (SELECT FROM $0.trivet_tally WHERE participant = $1 AND coordinator = $2
          AND (horizon_epoch, horizon_sequence) > ($3, $4)))sql";
constexpr char kReadKey[] = R"sql(,
  current_setting('trivet.has_key') = 'true', c.key IS NOT NULL,
  encode(c.work, 'base64'), encode(c.result, 'base64'),
  r.code, encode(r.work, 'base64'), encode(r.reason, 'base64')
FROM (SELECT) AS one
LEFT JOIN $0.trivet_request c ON c.participant = $1 AND c.key = $5
LEFT JOIN $0.trivet_refusal r ON r.participant = $1 AND r.key = $5)sql";

// A key's time is at least the time that ExpiryClock has stored. Otherwise a
// key that is written while the server's clock is behind would expire early.
const char* TimeOfKeySql(bool has_markers) {
  if (!has_markers) return "now()";
  return "greatest(now(), (SELECT to_timestamp(clock) FROM $0.trivet_term "
         "WHERE participant = $1))";
}

std::string AddKeySql(bool has_markers) {
  return absl::StrCat(
      "keyed AS (INSERT INTO $0.trivet_request VALUES ($1, $5, $6, $7, ",
      TimeOfKeySql(has_markers), "))");
}

// The columns that make the transaction's commit durable, and let the client
// see a cancelled wait for a standby.
std::string DurableColumnsSql() {
  return "set_config('client_min_messages', 'warning', true), " +
         MakeDurableSql();
}

constexpr char kIfKeyIsFree[] = R"sql(
WHERE current_setting('trivet.has_key') = 'true'
  AND NOT EXISTS (SELECT FROM $0.trivet_request WHERE participant = $1 AND key = $2)
ON CONFLICT DO NOTHING RETURNING true)sql";

std::string RefuseSql(bool has_markers) {
  return absl::StrCat(
      "WITH added AS (INSERT INTO $0.trivet_refusal SELECT $1, $2, $3, $4, "
      "$5, ",
      TimeOfKeySql(has_markers), kIfKeyIsFree,
      ") SELECT EXISTS (TABLE added), ", DurableColumnsSql());
}

constexpr char kAddMarker[] =
    "marked AS (INSERT INTO $0.trivet_marker VALUES ($1, $2, $3, $4))";

// Owns the strings that its plans point to.
class Plans {
 public:
  Plans(bool has_markers, bool has_key) {
    const std::string suffix =
        absl::StrCat(has_markers ? "_marked" : "", has_key ? "_keyed" : "");
    plans_.lock = Make("trivet_lock" + suffix, "text, text, text, bytea",
                       LockBranchSql(has_key));
    plans_.serialize =
        strings_.emplace_back(SerializeBranchSql(has_key)).c_str();
    plans_.read =
        Make("trivet_read" + suffix, "text, bigint, bigint, bytea",
             absl::StrCat("SELECT current_setting('trivet.has_id') = 'true', ",
                          has_markers ? kReadIsPast : "false",
                          has_key ? kReadKey : ""));
    plans_.store = Make("trivet_store" + suffix,
                        "text, bigint, bigint, bytea, bytea, bytea",
                        absl::StrCat(has_markers || has_key ? "WITH " : "",
                                     has_key ? AddKeySql(has_markers) : "",
                                     has_markers && has_key ? ", " : "",
                                     has_markers ? kAddMarker : "", " SELECT ",
                                     DurableColumnsSql()));
    plans_.refuse =
        Make("trivet_refuse" + suffix, "bytea, bytea, integer, bytea",
             RefuseSql(has_markers));
  }

  const PostgresBranchPlans& get() const { return plans_; }

 private:
  PostgresPlan Make(const std::string& name, const char* types,
                    const std::string& text) {
    return {strings_.emplace_back(name).c_str(), types,
            strings_.emplace_back(text).c_str()};
  }

  std::list<std::string> strings_;
  PostgresBranchPlans plans_ = {};
};

}  // namespace

const PostgresBranchPlans& PostgresBranchPlans::For(bool has_markers,
                                                    bool has_key) {
  static const auto* const all = new std::array<Plans, 4>{
      {{false, false}, {false, true}, {true, false}, {true, true}}};
  return (*all)[(has_markers ? 2U : 0U) + (has_key ? 1U : 0U)].get();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
