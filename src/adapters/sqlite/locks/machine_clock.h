// SPDX-License-Identifier: Apache-2.0
//
// MachineClock: a clock shared by all processes of a machine, with a name that
// identifies it.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_MACHINE_CLOCK_H_
#define TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_MACHINE_CLOCK_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT MachineClock {
 public:
  virtual ~MachineClock() = default;

  // Times from clocks with the same name are comparable, even across processes.
  virtual std::string name() const = 0;

  // Time since the clock's origin, including time spent suspended.
  virtual absl::Duration Now() const = 0;

  // Returns the boot clock of this process's time namespace. If that cannot be
  // identified, the clock gets a unique name.
  static std::unique_ptr<MachineClock> New();
};

// Returns how far the boot clock of that name is ahead of its machine's uptime,
// or nullopt if the name does not say.
std::optional<absl::Duration> OffsetFromUptime(const std::string& clock_name);

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_SQLITE_LOCKS_MACHINE_CLOCK_H_
