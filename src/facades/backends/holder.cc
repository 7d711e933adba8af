// SPDX-License-Identifier: Apache-2.0

#include "src/facades/backends/holder.h"

#include <unistd.h>

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/quoted.h"
#include "src/internal/wait.h"
#include "src/lock/backend_checks.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

std::string DefaultOwner() {
  std::array<char, 257> host = {};
  if (gethostname(host.data(), host.size() - 1) != 0) return "trivet";
  return absl::StrCat(host.data(), ":", getpid());
}

absl::Status WithHolder(const absl::Status& error, std::string_view lock,
                        LockBackend* backend, const Executor& executor) {
  using Answer = absl::StatusOr<std::optional<LeaseHolder>>;
  constexpr absl::Duration kTimeout = absl::Seconds(1);
  if (!absl::IsDeadlineExceeded(error)) return error;
  const auto key = std::make_shared<LeaseKey>();  // May outlive this call.
  key->lock = lock;
  const auto inspect = [&](const auto& done) {
    backend->Inspect(*key, executor.Now() + kTimeout,
                     [key, done](const Answer& answer) { done(answer); });
  };
  const std::optional<LeaseHolder> holder = BlockUpTo<Answer>(kTimeout, inspect)
                                                .value_or(error)
                                                .value_or(std::nullopt);
  if (!holder.has_value()) return error;
  const std::string name =
      holder->token == FencingToken()
          ? "a client other than trivet"
          : absl::StrCat(Quoted(holder->owner, kLeaseFieldMax), ", token ",
                         ToString(holder->token));
  return absl::DeadlineExceededError(absl::StrCat(error.message(), ": ", name));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
