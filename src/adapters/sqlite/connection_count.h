// SPDX-License-Identifier: Apache-2.0
//
// ConnectionCount: counts this process's connections, so that a child forked
// while one was open is kept from using SQLite.
//
// SQLite keeps a process-wide record of its file locks. A forked child inherits
// the record but not the locks, so it would write without locking and corrupt
// the file. Also, a SQLite mutex that another thread held at the fork stays
// locked in the child.
//
// Thread safety: thread-safe, also in a forked child.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_CONNECTION_COUNT_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_CONNECTION_COUNT_H_

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ConnectionCount {
 public:
  ConnectionCount() = default;
  ~ConnectionCount();
  ConnectionCount(const ConnectionCount&) = delete;
  ConnectionCount& operator=(const ConnectionCount&) = delete;

  // Counts one connection until this object is destroyed. Call it once, before
  // using SQLite. Returns kFailedPrecondition if this process was forked while
  // a connection was open.
  absl::Status Enter();

 private:
  bool entered_ = false;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_CONNECTION_COUNT_H_
