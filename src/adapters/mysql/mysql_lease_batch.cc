// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/mysql/mysql_lease_batch.h"

#include <mysqld_error.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/adapters/mysql/mysql_connection.h"
#include "src/adapters/mysql/mysql_lease_sql.h"
#include "src/adapters/mysql/mysql_query.h"
#include "src/adapters/mysql/mysql_server_record.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// This limit is far below any max_allowed_packet, and allows about 300
// renewals.
constexpr size_t kLeaseBatchBytesMax = size_t{128} << 10;

// A reply shows only the result of its last write. So each write of a
// transaction appends a word to @trivet_written: its token, or "-" if it has
// changed no row.
constexpr char kBeginWrites[] = "SET @trivet_written = ''; START TRANSACTION; ";
constexpr char kNoteWrite[] =
    "; SET @trivet_written = CONCAT(@trivet_written, "
    "IF(ROW_COUNT() > 0, LAST_INSERT_ID(), '-'), ' '); ";
constexpr char kWritten[] = "CAST(@trivet_written AS BINARY)";

std::vector<std::string> WordsOfWrites(const std::string& text) {
  return absl::StrSplit(text, ' ', absl::SkipEmpty());
}

std::string WriteOf(const MysqlLeaseRequest& request) {
  if (!request.adds_row) return request.write;
  return absl::StrCat(MysqlAddLockSql({request.lock, "", ""}), "; ",
                      request.write);
}

}  // namespace

// Requests that were rolled back do not share a batch with new requests,
// because a new request might run into the same locked row.
bool MysqlLeaseBatch::HasRoomFor(const MysqlLeaseRequest& request) const {
  return empty() || (size_ < kLeaseBatchBytesMax &&
                     request.was_rolled_back == requests_[0].was_rolled_back);
}

void MysqlLeaseBatch::Add(MysqlLeaseRequest request) {
  if (request.kind != MysqlLeaseRequest::Kind::kRead) {
    writes_.emplace(request.lock, requests_.size());
    size_ += WriteOf(request).size() + std::size(kNoteWrite);
  }
  for (const std::string& lock : request.reads) {
    if (reads_.insert(lock).second) size_ += MysqlBytes(lock).size();
  }
  if (request.grace > absl::ZeroDuration()) has_grace_ = true;
  requests_.push_back(std::move(request));
}

bool MysqlLeaseBatch::CanSkipRead() const {
  return has_grace_ && requests_.size() == 1 &&
         requests_[0].kind == MysqlLeaseRequest::Kind::kAcquire &&
         !requests_[0].adds_row;
}

std::string MysqlLeaseBatch::Sql() const {
  if (!has_grace_) return LeasesSql();
  return absl::StrCat(MysqlReadGraceSql(), "; ", LeasesSql());
}

std::string MysqlLeaseBatch::LeasesSql() const {
  if (writes_.empty()) return MysqlReadSql(reads_, "''");
  if (writes_.size() == 1) {
    const std::string write = WriteOf(requests_[writes_.begin()->second]);
    const bool reads =
        !skips_read_ && (requests_.size() > 1 || !reads_.empty());
    return reads ? absl::StrCat(write, "; ", MysqlReadSql(reads_, "''"))
                 : write;
  }
  std::string sql = kBeginWrites;
  for (const auto& [lock, request] : writes_)
    absl::StrAppend(&sql, WriteOf(requests_[request]), kNoteWrite);
  return absl::StrCat(sql, "COMMIT; ", MysqlReadSql(reads_, kWritten));
}

absl::Status MysqlLeaseBatch::Run(MysqlConnection& mysql) {
  for (const MysqlLeaseRequest& request : requests_)
    mysql.ShortenTimeout(request.timeout);
  skips_read_ = CanSkipRead();
  const MysqlReply reply = mysql.Run(Sql());
  status_ = reply.status.ok() ? Parse(reply) : reply.status;
  if (reply.error == ER_LOCK_WAIT_TIMEOUT || reply.error == ER_LOCK_DEADLOCK)
    FindBlockedLock(mysql);
  if (status_.ok() && has_grace_ && !skips_read_ && !grace_begin_.has_value()) {
    recorded_ = RecordMysqlServer([&](const std::string& sql) {
                  return mysql.Run(sql);
                }).status;
  }
  return reply.is_lost ? status_ : absl::OkStatus();
}

absl::Status MysqlLeaseBatch::Parse(const MysqlReply& reply) {
  const absl::StatusOr<std::vector<HeldLease>> held = MysqlHeldIn(reply);
  if (!held.ok()) return held.status();
  for (const HeldLease& lease : *held) held_[lease.lock] = lease.holder;
  const MysqlReadHead head = MysqlHeadIn(reply);
  now_ = head.now;
  grace_begin_ = head.grace_begin;
  is_held_by_other_ = reply.insert_id == kMysqlHeldByOther;
  std::vector<std::string> words = WordsOfWrites(head.note);
  if (writes_.size() == 1)
    words = {reply.changed > 0 ? absl::StrCat(reply.insert_id) : "-"};
  if (words.size() != writes_.size()) {
    return absl::DataLossError(
        "the session has lost the variable @trivet_written; a proxy must keep "
        "the statements of one request on one connection");
  }
  auto word = words.begin();
  for (const auto& [lock, request] : writes_) {
    if (uint64_t token = 0; absl::SimpleAtoi(*word++, &token))
      written_[request] = token;
  }
  return absl::OkStatus();
}

void MysqlLeaseBatch::FindBlockedLock(MysqlConnection& mysql) {
  size_t passed = 0;
  if (writes_.size() > 1) {
    const MysqlReply noted = mysql.Run(absl::StrCat("SELECT ", kWritten));
    if (!noted.status.ok()) return;
    passed = WordsOfWrites(noted.Text(0)).size();
  }
  if (passed >= writes_.size()) return;
  blocked_lock_ =
      std::next(writes_.begin(), static_cast<std::ptrdiff_t>(passed))->first;
}

MysqlLeaseAnswer MysqlLeaseBatch::AnswerTo(size_t request) const {
  MysqlLeaseAnswer answer;
  answer.now = now_;
  if (const auto token = written_.find(request); token != written_.end())
    answer.written = token->second;
  for (const std::string& lock : requests_[request].reads) {
    if (const auto holder = held_.find(lock); holder != held_.end())
      answer.held.push_back({lock, holder->second});
  }
  const absl::Duration grace = requests_[request].grace;
  if (grace > absl::ZeroDuration() && grace_begin_.has_value()) {
    answer.grace_left =
        std::max(*grace_begin_ + grace - now_, absl::ZeroDuration());
  }
  return answer;
}

bool MysqlLeaseBatch::MustRepeat(
    MysqlLeaseRequest* request,
    absl::StatusOr<MysqlLeaseAnswer>* answer) const {
  const bool is_acquire = request->kind == MysqlLeaseRequest::Kind::kAcquire;
  if (is_acquire &&
      ((*answer)->written.has_value() || !(*answer)->held.empty()))
    return false;
  if (skips_read_) {
    request->adds_row = !is_held_by_other_;
    return request->adds_row;
  }
  if (request->grace == absl::ZeroDuration() || grace_begin_.has_value()) {
    return is_acquire && (*answer)->grace_left == absl::ZeroDuration() &&
           !std::exchange(request->adds_row, true);
  }
  if (!recorded_.ok()) {
    *answer = recorded_;
  } else if (std::exchange(request->has_met_old_record, true)) {
    *answer = absl::UnavailableError(
        "the MySQL server has changed twice during one request; a proxy must "
        "send all of trivet's statements to a single server");
  }
  return answer->ok();
}

std::vector<MysqlLeaseRequest> MysqlLeaseBatch::Finish() {
  std::vector<MysqlLeaseRequest> again;
  // If an Acquire runs again, so do the later writes of its lock. Otherwise a
  // grant could take effect after its own release.
  std::set<std::string> repeated;
  for (size_t i = 0; i < requests_.size(); ++i) {
    MysqlLeaseRequest& request = requests_[i];
    if (!status_.ok()) {
      if (blocked_lock_.empty() || request.lock == blocked_lock_ ||
          std::exchange(request.was_rolled_back, true)) {
        std::move(request.done)(status_);
      } else {
        again.push_back(std::move(request));
      }
      continue;
    }
    absl::StatusOr<MysqlLeaseAnswer> answer = AnswerTo(i);
    if (MustRepeat(&request, &answer)) repeated.insert(request.lock);
    if (repeated.count(request.lock) > 0) {
      again.push_back(std::move(request));
    } else {
      std::move(request.done)(std::move(answer));
    }
  }
  return again;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
