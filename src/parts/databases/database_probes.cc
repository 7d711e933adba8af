// SPDX-License-Identifier: Apache-2.0

#include "src/parts/databases/database_probes.h"

#include <algorithm>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/parts/databases/retry_cause.h"
#include "src/txn/outcome.h"
#include "trivet/parts/databases/database.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

void DatabaseProbes::Start() {
  // With only two databases, probes would not help. To finish a prepared
  // transaction, recovery needs two databases: the one in which it is prepared,
  // and the one that stores its decision. So if one database is down, recovery
  // has no work that the outage could delay.
  if (databases_.all().size() <= 2) return;
  const MutexLock lock(&mu_);
  for (Database* const database : databases_.all()) {
    Probe* const probe = &probes_[database];
    if (probe->is_running) continue;
    probe->thread.Join();
    probe->is_running =
        probe->thread.Start([this, database, probe] { Ask(database, probe); })
            .ok();
    // If no thread can start, assume that the database is up. Recovery then
    // contacts the database itself, and may have to wait for it.
    if (!probe->is_running) probe->outage = absl::OkStatus();
  }
}

void DatabaseProbes::Ask(Database* database, Probe* probe) {
  absl::Status status = databases_.Admit(database);
  if (status.ok()) status = database->ReadGeneration().status();
  const bool is_down = RetryCauseOf(status) == RetryCause::kUnavailable;
  const MutexLock lock(&mu_);
  probe->outage = is_down ? status : absl::OkStatus();
  probe->is_running = false;
}

bool DatabaseProbes::HaveAllEnded() const {
  return std::none_of(probes_.begin(), probes_.end(), [](const auto& entry) {
    return entry.second.is_running;
  });
}

DatabaseProbes::Answers DatabaseProbes::Await(absl::Duration timeout) {
  const MutexLock lock(&mu_);
  mu_.AwaitWithTimeout(When(this, &DatabaseProbes::HaveAllEnded), timeout);
  Answers answers;
  for (const auto& [database, probe] : probes_) {
    if (!probe.outage.ok()) {
      answers.outages[database] = probe.outage;
    } else if (probe.is_running) {
      answers.outages[database] = absl::UnavailableError("no answer yet");
      answers.is_complete = false;
    }
  }
  return answers;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
