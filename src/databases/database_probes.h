// SPDX-License-Identifier: Apache-2.0
//
// DatabaseProbes: checks in parallel which databases answer. Recovery visits
// the databases one after another. Without the probes, a silent database would
// delay recovery until a time-out, and rows in the other databases would stay
// locked meanwhile.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_DATABASES_DATABASE_PROBES_H_
#define TRIVET_SRC_DATABASES_DATABASE_PROBES_H_

#include <map>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/databases/database_set.h"
#include "src/databases/survey.h"
#include "src/io/background_thread.h"
#include "trivet/adapters/databases/database.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class DatabaseProbes {
 public:
  struct Answers {
    Outages outages;
    // False if `outages` has a database that may only be slow.
    bool is_complete = true;
  };

  // `databases` must outlive this. The destructor waits for all probes.
  explicit DatabaseProbes(DatabaseSet* databases) : databases_(*databases) {}

  // Starts a probe of each database whose previous probe has ended.
  void Start();

  // Waits up to `timeout` for the probes. For a probe that is still running,
  // the result has the previous probe's error, or else "no answer yet".
  Answers Await(absl::Duration timeout);

 private:
  struct Probe {
    bool is_running = false;
    absl::Status outage;
    BackgroundThread thread;  // Last, so that it is joined first.
  };

  void Ask(Database* database, Probe* probe);
  bool HaveAllEnded() const;

  DatabaseSet& databases_;
  absl::Mutex mu_;  // Guards `is_running` and `outage`.
  std::map<const Database*, Probe> probes_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_DATABASE_PROBES_H_
