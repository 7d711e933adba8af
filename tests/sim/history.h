// SPDX-License-Identifier: Apache-2.0
//
// The scenarios of trivet_sim: real drivers in a simulated world, from one
// seed, with every checker watching.

#ifndef TRIVET_TESTS_SIM_HISTORY_H_
#define TRIVET_TESTS_SIM_HISTORY_H_

#include "trivet/testing/history.h"

namespace trivet {
namespace sim {

using testing::History;
using testing::HistoryOptions;

// N coordinators and participants, one coordinator perhaps a fail-over pair
// over a shared log. The last part is free of faults; then the power goes
// everywhere, and everything is read from disk again.
History RunTxnHistory(const HistoryOptions& options);

// The same with so many transactions that logs are compacted.
History RunLongTxnHistory(const HistoryOptions& options);

// With crashes that tear compactions.
History RunTornTxnHistory(const HistoryOptions& options);

// With request keys, results and refusals.
History RunKeyedTxnHistory(const HistoryOptions& options);

// Participants with markers, under restores and branches finished by hand.
History RunAuditHistory(const HistoryOptions& options);

// Requests that must see earlier commits, across fail-overs.
History RunOrderHistory(const HistoryOptions& options);

// CommitAsync, through conflicts, overload and new terms.
History RunRequestHistory(const HistoryOptions& options);

// Front ends whose calls are lost, repeated and late, across terms.
History RunCallHistory(const HistoryOptions& options);

// DatabaseTransaction and its recovery, over weeks.
History RunDatabaseHistory(const HistoryOptions& options);

// With some of the logs on real files, on simulated disks.
History RunTxnOnFilesHistory(const HistoryOptions& options);

// Clients that take, use, lose and release leases, over a lock service with a
// clock of its own or over registers with compare-and-set.
History RunLockHistory(const HistoryOptions& options);

// The same with shared locks, and with a job that runs once per period.
History RunSharedLockHistory(const HistoryOptions& options);
History RunSharedReadersHistory(const HistoryOptions& options);
History RunQueuedLockHistory(const HistoryOptions& options);
History RunOnceLockHistory(const HistoryOptions& options);

// Candidates of a LeaderElection, whose work needs the whole margin.
History RunLeaderHistory(const HistoryOptions& options);

// Fencing tokens on a quorum, while disks are lost and the list changes.
History RunTokenHistory(const HistoryOptions& options);

// Hosts that tell each other of changes of a ring's members.
History RunRingHistory(const HistoryOptions& options);

}  // namespace sim
}  // namespace trivet

#endif  // TRIVET_TESTS_SIM_HISTORY_H_
