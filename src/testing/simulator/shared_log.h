// SPDX-License-Identifier: Apache-2.0
//
// SharedLog: a process's port to a remote log, like one in etcd or SQL. Appends
// travel in order on one connection. Losing one breaks the connection, so no
// later append arrives.

#ifndef TRIVET_SRC_TESTING_SIMULATOR_SHARED_LOG_H_
#define TRIVET_SRC_TESTING_SIMULATOR_SHARED_LOG_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "src/testing/simulator/log_file.h"
#include "src/testing/simulator/node.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class SharedLog : public LogStore {
 public:
  SharedLog(Process* process, std::string_view name, SharedFile* file);

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit) override;
  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, AppendDone done) override;
  void Trim(Epoch epoch, LogIndex first_needed) override;

  // Destroys the pending callbacks of a dead process.
  void Drop() { pending_.clear(); }

 private:
  struct Pending {
    std::optional<absl::StatusOr<LogIndex>> result;
    AppendDone done;
  };
  // `number` counts this port's appends; `ordinal` counts the link's requests.
  void HandleAppend(uint64_t number, uint64_t ordinal, Epoch epoch,
                    std::vector<std::string> records, bool lost);
  void SendReply(uint64_t number, uint64_t ordinal,
                 absl::StatusOr<LogIndex> result);
  void Finish(uint64_t number, absl::StatusOr<LogIndex> result);

  Process* const process_;
  const std::string_view name_;
  const uint64_t hash_;
  SharedFile* const file_;
  std::deque<Pending> pending_;  // The first is number `finished_`.
  uint64_t issued_ = 0;
  uint64_t finished_ = 0;
  int64_t arrival_ = 0;    // When the latest append arrives.
  bool connected_ = true;  // Server side: no append was lost.
  bool poisoned_ = false;  // Client side: an append failed.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_SIMULATOR_SHARED_LOG_H_
