// SPDX-License-Identifier: Apache-2.0
//
// LogStore: the interface to a durable, append-only log. A transaction
// coordinator or participant recovers from the log after a crash.
//
// A writer first calls Claim, which makes it the log's only writer and *visits*
// the stored records, that is, passes them to a callback. Each claim has a
// number, its *epoch*, which is higher than all earlier epochs. The log refuses
// appends with an older epoch, so a process that has been replaced can no
// longer write. Trim lets the log discard old records. The records that remain
// are *retained*.
//
// Contract:
//
//   Prefix      After a crash the log is a prefix of the appended records. It
//               holds at least every record up to the last kForced append that
//               reported success.
//   Whole       A record is replayed whole or not at all. The store is
//               responsible for checksums, and for discarding a partly written
//               record at the end of the log.
//   Visited     Every record that Claim visits is durable before Claim returns,
//               and later Claims visit that record again until it is trimmed.
//               After a crash, a record may be readable although it was never
//               synced, so Claim must write such a record again to make it
//               durable.
//   Contiguous  If a record is retained, all later records are retained too.
//   Fenced      Once Claim(e) has succeeded, no append with a smaller epoch
//               ever succeeds, from any process.
//   Unknown     After an append has failed with any error except kAborted, the
//               records may or may not be in the log. Every later append
//               through this object then fails until the log is claimed again,
//               because a failed sync cannot be retried.
//
// A local file can meet this contract with a file lock and a record that stores
// the epoch. A store with compare-and-set (etcd, SQL) needs one conditional
// write per append.
//
// Only Claim may block. Append, AppendWithNextSync and Trim must return without
// waiting for a disk or a server, because the coordinator or participant that
// calls them handles no message or timeout in the meantime. If your store's
// client blocks, queue the calls for a thread of your own; see
// src/manual/extend/own-adapters.md.
//
// To wrap a LogStore, derive from LogStoreWrapper.
//
// Thread safety: implementations must allow Append and Trim from any thread.

#ifndef TRIVET_HOST_LOG_STORE_H_
#define TRIVET_HOST_LOG_STORE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

// The position of a record in a log. The first record ever appended is 1.
// Indexes never start again: not after a restart, and not after a trim that
// removes every record. A busy log passes 2^32, so store all 64 bits.
using LogIndex = uint64_t;

// The number with which a writer claims the log. Each claim has a higher epoch
// than all earlier ones.
using Epoch = uint64_t;

// The largest epoch that a LogStore or a Resource must be able to store. It
// fits into a signed 64-bit column, but not into a double. A coordinator's
// epochs can be this large from the start, because they may be fencing tokens.
inline constexpr Epoch kLogEpochMax = INT64_MAX;

// The guarantee that a successful append gives.
enum class Durability {
  kForced,  // The records survive a power loss once `done` is called.
  // A crash may lose the records. If it loses one record, it loses all later
  // records too.
  kLazy,
};

class TRIVET_EXPORT LogStore {
 public:
  using AppendDone = absl::AnyInvocable<void(absl::StatusOr<LogIndex> last) &&>;
  using Visitor =
      absl::FunctionRef<absl::Status(LogIndex index, std::string_view record)>;

  virtual ~LogStore() = default;

  // Makes the caller the log's only writer, then visits every retained record
  // in index order. Stops at the first error and returns it. `wanted` is the
  // epoch to claim: a lease's fencing token if several hosts share the log, or
  // 0 for the last epoch plus one. Returns the claimed epoch. The epoch stays
  // claimed even if `visit` fails. The claim is durable when Claim returns.
  //
  // Claim may block, but must not wait for the host's event loop, because a
  // coordinator or participant may be opened on the loop's thread.
  //   kAborted   An epoch at or above `wanted` was claimed before.
  //   kDataLoss  The log has damage that a crash cannot explain.
  virtual absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) = 0;

  // Appends `records` in order, then calls `done` exactly once. `done` may run
  // on any thread or inside this call, but never with one of the store's
  // mutexes held. Appends complete in the order they were issued. A
  // failed append calls `done` too.
  //
  // kAborted means that a higher epoch has been claimed, and that none of the
  // records was or will be written. An implementation must never retry an
  // append. It must accept any number of records, because a writer that
  // compacts its log appends all records that it still needs in one call.
  virtual void Append(Epoch epoch, std::vector<std::string> records,
                      Durability durability, AppendDone done) = 0;

  // Allows the store to discard records before `first_needed`, oldest first.
  // The store may keep those records, but the records that it keeps must have
  // consecutive indexes. The store must ignore the call if a higher epoch has
  // been claimed by the time the call arrives. A crash at any point of a trim
  // must leave intact the record `first_needed` and all later records.
  // REQUIRES: `first_needed` is at most one above the last index that the log
  // has reported.
  virtual void Trim(Epoch epoch, LogIndex first_needed) = 0;

  // Returns the largest record that Append accepts, in bytes. A coordinator or
  // participant fails to open if its options allow larger records. With the
  // default options, a record has up to 1 MiB + 1 KiB, of any byte values. A
  // wrapper around a LogStore must forward this method.
  virtual size_t RecordSizeMax() const { return SIZE_MAX; }

  // Returns whether another process can claim the log while this process has it
  // open, as with a log on a server. With such a log, a participant that has
  // been replaced may still be running, and could still change its data.
  // Participant::Open therefore fails on a shared log if the Resource does not
  // implement Resource::Fence. A wrapper around a LogStore must forward this
  // method.
  virtual bool IsShared() const { return false; }

  // Like Append with kForced, for records that no caller is waiting for. The
  // store may delay these records for a few milliseconds, so that they share
  // the sync of the next forced append. If these records had a sync of their
  // own, the next forced append might have to wait for that sync.
  virtual void AppendWithNextSync(Epoch epoch, std::vector<std::string> records,
                                  AppendDone done) {
    Append(epoch, std::move(records), Durability::kForced, std::move(done));
  }
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_HOST_LOG_STORE_H_
