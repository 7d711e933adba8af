// SPDX-License-Identifier: Apache-2.0

#include "src/cli/lock/lock_status.h"

#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/cli/lock/lock_run.h"
#include "src/cli/lock/reporter.h"
#include "src/cli/lock/store.h"
#include "src/cli/text.h"
#include "src/internal/wait.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/host/executor.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {
namespace {

constexpr absl::Duration kInspectTimeout = absl::Seconds(10);

using Holder = absl::StatusOr<std::optional<LeaseHolder>>;

Holder HolderOf(const std::string& lock, LockBackend* backend,
                Executor* executor) {
  const LeaseKey key = {lock, "", ""};
  return internal::BlockOn<Holder>(
      executor, [&](LockBackend::Done<std::optional<LeaseHolder>> done) {
        backend->Inspect(key, executor->Now() + kInspectTimeout,
                         std::move(done));
      });
}

}  // namespace

int ShowLocks(const LockStatus& status, std::ostream& out) {
  Reporter reporter;
  const absl::StatusOr<std::unique_ptr<ThreadExecutor>> executor =
      ThreadExecutor::Create({1});
  if (!executor.ok()) return ReportError(reporter, executor.status());
  const absl::StatusOr<std::unique_ptr<LockBackend>> backend =
      OpenStore(status.store, executor->get(), &reporter);
  if (!backend.ok()) return ReportError(reporter, backend.status());
  for (const std::string& lock : status.locks) {
    const Holder answer = HolderOf(lock, backend->get(), executor->get());
    if (!answer.ok()) return ReportError(reporter, answer.status());
    const std::optional<LeaseHolder>& holder = *answer;
    out << Shown(lock) << ": ";
    if (!holder.has_value()) {
      out << "free\n";
    } else if (holder->token == FencingToken()) {
      out << "held by a foreign client\n";
    } else {
      out << "held, token " << ToString(holder->token) << ", by "
          << Shown(holder->owner) << "\n";
    }
  }
  reporter.PrintWarnings(**backend);
  if (out.flush()) return 0;
  return ReportError(reporter,
                     absl::DataLossError("the output could not be written"));
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
