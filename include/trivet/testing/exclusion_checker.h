// SPDX-License-Identifier: Apache-2.0
//
// ExclusionChecker: checks that two clients never consider themselves the
// holder of one lock at the same time. trivet guarantees this as long as clock
// rates stay within the configured bound.
//
//   exclusion.Believes("jobs", "worker-1", [&] {
//     return lease.CheckHeld().ok();
//   });
//   sim.OnEvent([&] { exclusion.Check(); });
//
// Thread safety: thread-compatible.

#ifndef TRIVET_TESTING_EXCLUSION_CHECKER_H_
#define TRIVET_TESTING_EXCLUSION_CHECKER_H_

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "trivet/config.h"
#include "trivet/testing/violations.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT ExclusionChecker {
 public:
  explicit ExclusionChecker(Violations* violations) : violations_(violations) {}

  // Registers `holder`, replacing an earlier registration for this lock. Every
  // Check() may call `held`, until Forget() removes the holder.
  void Believes(std::string_view lock, std::string_view holder,
                std::function<bool()> held);

  // Unregisters `holder`. Call it before the state that `held` reads is
  // destroyed, such as on release or in a crash.
  void Forget(std::string_view lock, std::string_view holder);

  void Check();

 private:
  struct Holder {
    std::string name;
    std::function<bool()> held;
  };
  Violations* const violations_;
  std::map<std::string, std::vector<Holder>, std::less<>> locks_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_EXCLUSION_CHECKER_H_
