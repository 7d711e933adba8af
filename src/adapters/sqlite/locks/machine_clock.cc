// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/sqlite/locks/machine_clock.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <ctime>
#include <memory>
#include <optional>
#include <sstream>
#include <string>

#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "src/internal/random.h"
#include "src/io/boot_clock.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

class BootClock final : public MachineClock {
 public:
  BootClock() {
    if (name_.empty()) name_ = UniqueId();
  }

  std::string name() const override { return name_; }
  absl::Duration Now() const override {
    timespec now{};
#if defined(__LP64__)  // Elsewhere the kernel's timespec may be another type.
    // This bypasses the C library, whose clock libfaketime can shift for one
    // process. That process would then see the others' live leases as expired.
    syscall(SYS_clock_gettime, CLOCK_BOOTTIME, &now);
#else
    clock_gettime(CLOCK_BOOTTIME, &now);
#endif
    return absl::DurationFromTimespec(now);
  }

 private:
  std::string name_ = NameOfBootClock();
};

}  // namespace

std::unique_ptr<MachineClock> MachineClock::New() {
  return std::make_unique<BootClock>();
}

// The name ends in "/0", or in "boottime SECONDS NANOSECONDS".
std::optional<absl::Duration> OffsetFromUptime(const std::string& clock_name) {
  constexpr size_t kBootIdSize = 36;
  if (clock_name.find('/') != kBootIdSize) return std::nullopt;
  if (absl::EndsWith(clock_name, "/0")) return absl::ZeroDuration();
  const size_t at = clock_name.rfind("boottime");
  std::istringstream words(at == clock_name.npos ? "" : clock_name.substr(at));
  std::string label;
  int64_t seconds = 0;
  int64_t nanoseconds = 0;
  if (!(words >> label >> seconds >> nanoseconds)) return std::nullopt;
  return absl::Seconds(seconds) + absl::Nanoseconds(nanoseconds);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
