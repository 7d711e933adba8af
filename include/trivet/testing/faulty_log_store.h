// SPDX-License-Identifier: Apache-2.0
//
// FaultyLogStore: injects a simulation's faults into your own LogStore. Create
// it inside a process of a SimHost:
//
//   MyLogStore mine;
//   FaultyLogStore log(&host, "bank", &mine);
//   auto coordinator =
//       Coordinator::Open(host.executor(), host.transport(), &log, "bank", {});
//
// The wrapper injects FaultOptions::crash_in_append, and those disk faults of
// FaultOptions that are not marked as scenario-defined. A failed append may
// still have been written. After a failed append, all appends fail until Claim
// is called again, as LogStore specifies. Appends complete in order.
//
// The process may crash before the wrapper forwards a Claim, Append or Trim,
// and also after a Claim or Append. The wrapper does not discard your store's
// data in a crash. For a log that loses unsynced records, see SimHost::log().
//
// Thread safety: none. A Simulation is single-threaded.

#ifndef TRIVET_TESTING_FAULTY_LOG_STORE_H_
#define TRIVET_TESTING_FAULTY_LOG_STORE_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"
#include "trivet/host/log_store_wrapper.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace testing {

class TRIVET_EXPORT FaultyLogStore : public LogStoreWrapper {
 public:
  // The wrapper belongs to the current process of `host`. Does not own its
  // arguments; `log` must live as long as the process. `name` appears in the
  // SimFault::id of each injected fault.
  FaultyLogStore(SimHost* host, std::string name, LogStore* log);
  ~FaultyLogStore() override;

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override;
  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override;
  void Trim(Epoch epoch, LogIndex first_needed) override;
  size_t RecordSizeMax() const override { return target()->RecordSizeMax(); }
  bool IsShared() const override { return target()->IsShared(); }

 private:
  class CompletionQueue;

  SimHost* const host_;
  const std::string name_;
  Epoch claimed_ = 0;  // The latest epoch claimed through this wrapper.
  // True if the wrapper has made an append fail since the latest successful
  // Claim.
  bool failed_ = false;
  const std::shared_ptr<CompletionQueue> completions_;
};

}  // namespace testing
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_TESTING_FAULTY_LOG_STORE_H_
