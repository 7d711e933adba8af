// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/mysql/mysql_versioned_store.h"

#include <mysqld_error.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_tables.h"
#include "src/adapters/mysql/mysql_target.h"
#include "src/internal/fork_generation.h"
#include "src/internal/status.h"
#include "src/store/lane_registers.h"
#include "src/store/lanes.h"
#include "trivet/adapters/mysql/mysql_options.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// $0 is the time, $1 the key, $2 the value and $3 the expected version.
// Versions follow the clock so that they do not repeat after the server loses
// writes.
constexpr char kCreateRegister[] =
    "INSERT INTO trivet_register VALUES ($1, LAST_INSERT_ID($0), $2)";
constexpr char kWriteRegister[] = R"sql(
UPDATE trivet_register
SET version = LAST_INSERT_ID(GREATEST(version + 1, $0)), value = $2
WHERE name = $1 AND version = $3)sql";

// Prefixes `sql` with a statement that fails if commits are not durable,
// because the settings can change while a connection is open. After that
// failure the connection is replaced, and SetUp reports the cause.
std::string IfDurable(const std::string& sql) {
  return absl::StrCat("SET autocommit = IF(", kMysqlIsDurable, ", 1, 2); ",
                      sql);
}

class MysqlRegisterSession {
 public:
  explicit MysqlRegisterSession(std::shared_ptr<const MysqlTarget> target)
      : mysql_(std::move(target), SetUp) {}

  absl::StatusOr<VersionedValue> Get(const std::string& key) {
    const std::string read =
        "SELECT version, value FROM trivet_register WHERE name = " +
        MysqlBytes(key);
    MysqlReply row = mysql_.Run(read);
    if (!row.status.ok()) return row.status;
    // A version that is not known to be durable is synced first, because the
    // caller must not act on a write that a crash could still undo.
    if (row.Number(0) != DurableVersion(key)) {
      // The register is read again with the sync, because the connection may
      // lead to another server by now.
      row = mysql_.Run(IfDurable(absl::StrCat(read, "; ", kMysqlSync)));
      if (!row.status.ok()) return row.status;
      DurableVersion(key) = row.Number(0);
    }
    return VersionedValue{row.Text(1), row.Number(0)};
  }

  absl::StatusOr<uint64_t> CompareAndSet(const std::string& key,
                                         uint64_t expected_version,
                                         const std::string& value) {
    const MysqlReply reply = mysql_.Run(IfDurable(absl::Substitute(
        std::string(expected_version == 0 ? kCreateRegister : kWriteRegister),
        kMysqlNow, MysqlBytes(key), MysqlBytes(value), expected_version)));
    if (reply.is_lost && value.size() > 400'000)
      return WithContext("a large value needs max_allowed_packet = 4M",
                         reply.status);
    if (!reply.status.ok() && reply.error != ER_DUP_ENTRY) return reply.status;
    if (reply.changed == 0)
      return absl::AbortedError("the register has another version");
    return DurableVersion(key) = reply.insert_id;
  }

 private:
  static absl::Status SetUp(MysqlQuery& query, bool is_durable) {
    if (!is_durable)
      return Permanent(absl::FailedPreconditionError(kMysqlNotDurable));
    const absl::Status status = EnsureMysqlTable(query, kRegisterTable);
    return status.ok() ? EnsureMysqlTable(query, kSyncTable) : status;
  }

  uint64_t& DurableVersion(const std::string& key) {
    constexpr size_t kKeysMax = 4096;
    if (durable_.size() > kKeysMax) durable_.clear();
    return durable_[key];
  }

  MysqlConnection mysql_;
  std::map<std::string, uint64_t> durable_;
};

}  // namespace
}  // namespace internal

absl::StatusOr<std::unique_ptr<MysqlVersionedStore>> MysqlVersionedStore::Open(
    const MysqlOptions& options) {
  using Session = internal::MysqlRegisterSession;
  const auto target = internal::MysqlTarget::Of(options);
  if (!target.ok()) return target.status();
  return std::make_unique<
      internal::LaneRegisters<MysqlVersionedStore, Session>>(
      internal::MakeForkSafe<internal::Lanes<Session>>(
          size_t{4}, options.answer_timeout,
          [target = *target] { return std::make_unique<Session>(target); }));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
