// SPDX-License-Identifier: Apache-2.0
//
// SqliteOptions: settings for a SQLite file that several processes share.

#ifndef TRIVET_ADAPTERS_SQLITE_SQLITE_OPTIONS_H_
#define TRIVET_ADAPTERS_SQLITE_SQLITE_OPTIONS_H_

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

struct SqliteOptions {
  // How long an operation waits for another process to release SQLite's write
  // lock before it fails with kUnavailable. 1 ms to 1 min. The renewal of a
  // lease can wait this long too, so give your leases a ttl of several times
  // this value.
  absl::Duration busy_timeout = absl::Seconds(1);

  // Open always refuses a file that is mounted alone, has a second hard link,
  // or is on a network file system. If this is true, Open also fails with
  // kInvalidArgument where it cannot verify that: on FUSE or 9P, and for an
  // existing file before Linux 5.8. If false, Open succeeds there, and
  // SafetyWarnings() of the opened object reports the risk.
  bool strict = false;
};

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_ADAPTERS_SQLITE_SQLITE_OPTIONS_H_
