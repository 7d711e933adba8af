// SPDX-License-Identifier: Apache-2.0
//
// ParticipantOpening: the steps of Participant::Open. They include up to two
// forced appends. Await blocks on those appends, whereas Run continues on the
// executor when they complete.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_TXN_PARTICIPANT_PARTICIPANT_OPENING_H_
#define TRIVET_SRC_TXN_PARTICIPANT_PARTICIPANT_OPENING_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/txn/log_writer.h"
#include "src/txn/participant/resource_claim.h"
#include "src/txn/peer_table.h"
#include "trivet/config.h"
#include "trivet/host/executor.h"
#include "trivet/host/log_store.h"
#include "trivet/host/transport.h"
#include "trivet/txn/participant.h"
#include "trivet/txn/participant_machine.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/txn_effects.h"
#include "trivet/txn/txn_record.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns kFailedPrecondition if `resource` lacks the Fence that a shared log
// requires. It calls Fence with epoch 0, which changes nothing.
TRIVET_EXPORT absl::Status CheckHasFence(Resource* resource,
                                         const std::string& participant);

class TRIVET_EXPORT ParticipantOpening {
 public:
  // DescribeLoss explains `own_remedy`.
  ParticipantOpening(Executor* executor, Transport* transport, LogStore* log,
                     Resource* resource, std::string name,
                     const ParticipantOptions& options,
                     const char* own_remedy = nullptr)
      : executor_(executor),
        transport_(transport),
        log_(log),
        resource_(resource),
        name_(std::move(name)),
        options_(options),
        own_remedy_(own_remedy) {}

  // Call either Await or Run, and only once.
  absl::StatusOr<std::unique_ptr<Participant>> Await(const AppendWait& wait);
  static void Run(std::unique_ptr<ParticipantOpening> opening,
                  Participant::OpenDone done);

 private:
  class Background;

  // Runs steps until one needs an append, and returns the record to append.
  // Returns an empty string when only Start remains.
  absl::StatusOr<std::string> Advance();
  ResourceClaim::Step Claim();
  absl::Status NoteAppend(const absl::StatusOr<LogIndex>& index);
  std::unique_ptr<Participant> Start();  // In participant.cc.
  std::string owner() const;

  Executor* const executor_;
  Transport* const transport_;
  LogStore* const log_;
  Resource* const resource_;
  const std::string name_;
  const ParticipantOptions options_;
  const char* const own_remedy_;

  std::unique_ptr<ResourceClaim> resource_claim_;  // Null before Claim.
  bool has_fenced_ = false;
  PeerTable peers_;
  ClaimedLog claimed_;
  RoleIdentity self_;
  LogOwner appending_;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TXN_PARTICIPANT_PARTICIPANT_OPENING_H_
