// SPDX-License-Identifier: Apache-2.0
//
// CallIntake: receives the calls that CoordinatorClients send to one candidate,
// which is a process that competes to serve as the coordinator. CallIntake
// checks that ElectedOptions::callers lists the caller. If the candidate is
// serving, CallIntake then passes the call to the CallDesk, which runs the call
// on the coordinator.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_ROLES_CALL_INTAKE_H_
#define TRIVET_SRC_PARTS_ROLES_CALL_INTAKE_H_

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/parts/roles/election.h"
#include "src/txn/calls/call_desk.h"
#include "src/txn/calls/call_format.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class CallIntake {
 public:
  // Does not own `election`.
  CallIntake(std::string name, const Election* election)
      : name_(std::move(name)), election_(*election) {}

  void BeginTerm(std::shared_ptr<CallDesk> desk) {
    const MutexLock lock(&mu_);
    desk_.swap(desk);
  }

  // Handles the encoded call `bytes`. Passes the reply to `done` exactly once,
  // on any thread, and possibly before Serve returns.
  void Serve(const std::string& caller, std::string_view bytes,
             CallDesk::Done done) {
    const absl::Status health = election_.Health();
    const std::shared_ptr<CallDesk> desk = CurrentDesk();
    if (!health.ok() || desk == nullptr)
      return std::move(done)({RemoteReply::kNotServing, Unavailable(health)});
    std::optional<RemoteCall> call = DecodeCall(bytes);
    const absl::Status admitted = Admit(caller, call);
    if (!admitted.ok() || !call.has_value())
      return std::move(done)({RemoteReply::kFailed, admitted});
    desk->Serve(*std::move(call), std::move(done));
  }

 private:
  static absl::Status Unavailable(const absl::Status& health) {
    return absl::UnavailableError(health.message());
  }

  std::shared_ptr<CallDesk> CurrentDesk() {
    const MutexLock lock(&mu_);
    return desk_;
  }

  absl::Status Admit(const std::string& caller,
                     const std::optional<RemoteCall>& call) const {
    const std::vector<std::string>& callers = election_.options().callers;
    if (std::find(callers.begin(), callers.end(), caller) == callers.end()) {
      return absl::PermissionDeniedError(absl::StrCat(
          "role ", Quoted(name_), " does not admit the caller ", Quoted(caller),
          "; add it to ElectedOptions.callers of every candidate"));
    }
    if (!call.has_value()) {
      return absl::InvalidArgumentError(
          "the call is malformed; pass the client's bytes unchanged");
    }
    if (call->coordinator == name_) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(
        "the call is for the coordinator ", Quoted(call->coordinator),
        ", but has reached ", Quoted(name_), "; check the client's addresses"));
  }

  const std::string name_;
  const Election& election_;
  Mutex mu_;
  std::shared_ptr<CallDesk> desk_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_ROLES_CALL_INTAKE_H_
