// SPDX-License-Identifier: Apache-2.0
//
// A driver's access to its log. ClaimLog reads it at Open. LogWriter turns a
// machine's writes into appends, and their completions into events.
//
//   LogWrite #7 #8 #9  --one Append-->  LogStore  --done(last = 42)-->
//                                       Appended #7 at 40, #8 at 41, #9 at 42
//
// Thread safety: LogWriter is thread-compatible. Completions run on the thread
// that the store chooses.

#ifndef TRIVET_SRC_TXN_LOG_WRITER_H_
#define TRIVET_SRC_TXN_LOG_WRITER_H_

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/internal/call_watch.h"
#include "src/txn/peer_table.h"
#include "src/txn/shared_peers.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns kInvalidArgument if `log` cannot hold a record of `record_size`
// bytes. The message names the option `field` and its `value` as the cause.
TRIVET_EXPORT absl::Status CheckRecordSize(const LogStore& log,
                                           std::string_view field, size_t value,
                                           size_t record_size);

struct ClaimedLog {
  Epoch epoch = 0;
  std::vector<LoggedRecord> records;
};

// Claims `log` and decodes its records. Returns kDataLoss if `belongs` rejects
// one. `owner`, such as `coordinator "bank"`, appears in error messages.
TRIVET_EXPORT absl::StatusOr<ClaimedLog> ClaimLog(
    LogStore* log, Epoch wanted, std::string_view owner,
    bool (*belongs)(const TxnRecord& record), PeerTable* peers);

// Prefixes the message of `why` with the log's `owner`.
TRIVET_EXPORT absl::Status LogReplayError(std::string_view owner,
                                          const absl::Status& why);

// Limits a blocking wait for an append. Without a limit, the wait would never
// end if the log needs the waiting thread to complete the append.
struct AppendWait {
  absl::Duration timeout = absl::Minutes(1);
  std::function<bool()> is_cancelled = nullptr;  // Polled, if set.
};

// Appends one record, and blocks until it is durable. After kDeadlineExceeded
// or kCancelled, the record may still be written.
TRIVET_EXPORT absl::StatusOr<LogIndex> AppendAndWait(LogStore* log, Epoch epoch,
                                                     std::string record,
                                                     const AppendWait& wait);

absl::Status AppendIsOverdue(absl::Duration age);

class TRIVET_EXPORT LogWriter {
 public:
  using Completed = absl::AnyInvocable<void(std::vector<Appended>) &&>;

  // Does not own `log` or `watch`. `epoch` is the result of Claim.
  LogWriter(LogStore* log, Epoch epoch, const CallWatch* watch)
      : log_(log), epoch_(epoch), watch_(watch) {}

  // Makes one append of `writes`, forced if any of them is. `completed` gets
  // one Appended per write, in order.
  // REQUIRES: `writes` is not empty.
  void Write(const std::vector<LogWrite>& writes, const SharedPeers& peers,
             Completed completed);

  void Trim(LogIndex first_needed);

 private:
  LogStore* const log_;
  const Epoch epoch_;
  const CallWatch* const watch_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_LOG_WRITER_H_
