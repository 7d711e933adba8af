// SPDX-License-Identifier: Apache-2.0
//
// What the programs in this folder share. Each program is compiled twice, with
// the previous release and with today's library, so it may use only public
// headers. Put a call that differs between the two releases into this file,
// behind a test of TRIVET_VERSION_MINOR.

#ifndef TRIVET_TESTS_FLEET_MEMBERS_MEMBER_H_
#define TRIVET_TESTS_FLEET_MEMBERS_MEMBER_H_

#include <cstdlib>
#include <fstream>
#include <ios>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/txn/coordinator_client.h"
#include "trivet/txn/transaction.h"

namespace trivet::fleet {

// Longer than any test, which ends a member by killing it.
inline constexpr absl::Duration kWholeTest = absl::Minutes(10);

// Appends a line to the journal, a file in the working folder that all members
// share. Each line is one write, so the file orders the events of all members.
template <typename... Pieces>
void Report(const Pieces&... pieces) {
  std::ofstream("journal", std::ios::app)
      << absl::StrCat(TRIVET_VERSION_STRING " ", pieces..., "\n");
}

inline void OrExit(const absl::Status& status) {
  if (status.ok()) return;
  Report("error ", status.ToString());
  std::_Exit(1);
}

template <typename T>
T OrExit(absl::StatusOr<T> result) {
  OrExit(result.status());
  return *std::move(result);
}

// Returns the results if the request has committed, and kFailedPrecondition if
// a participant has refused it.
inline absl::StatusOr<std::vector<std::string>> CommitRequest(
    CoordinatorClient& client, const std::string& key,
    const std::vector<Branch>& branches) {
#if TRIVET_VERSION_MAJOR == 0 && TRIVET_VERSION_MINOR <= 13
  return client.RunOnceOrError(key, branches, kWholeTest);
#else
  return client.Commit(key, branches, kWholeTest);
#endif
}

}  // namespace trivet::fleet

#endif  // TRIVET_TESTS_FLEET_MEMBERS_MEMBER_H_
