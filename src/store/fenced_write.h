// SPDX-License-Identifier: Apache-2.0
//
// The checks that EtcdFence and ZooKeeperFence share. Both read the fence (the
// key that stores the highest fencing token so far), check the writer's token
// here, and then commit only if the fence has not changed.

#ifndef TRIVET_SRC_STORE_FENCED_WRITE_H_
#define TRIVET_SRC_STORE_FENCED_WRITE_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/quoted.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

using FencedChanges = std::map<std::string, std::optional<std::string>>;

// Checks the arguments. The limits fit the default settings of both stores.
inline absl::Status CheckFencedWrite(const std::string& fence,
                                     FencingToken token,
                                     const FencedChanges& changes) {
  constexpr size_t kChangesMax = 100;
  constexpr size_t kBytesMax = 1'000'000;
  size_t bytes = fence.size();
  for (const auto& [key, value] : changes) {
    bytes += key.size() + (value.has_value() ? value->size() : 0);
  }
  if (changes.size() > kChangesMax || bytes > kBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the write has ", changes.size(), " changes and ", bytes,
                     " bytes; the limits are ", kChangesMax, " and ", kBytesMax,
                     "; split it"));
  }
  if (fence.empty() || changes.count("") > 0) {
    return absl::InvalidArgumentError("the write has an empty key or fence");
  }
  if (changes.count(fence) > 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("the write changes its own fence ", Quoted(fence),
                     "; give the fence a key of its own"));
  }
  return CheckFence(std::nullopt, token);
}

// Checks `token` against the stored value of an existing fence.
inline absl::Status CheckStoredFence(const std::string& fence,
                                     const std::string& stored,
                                     FencingToken token) {
  const absl::StatusOr<FencingToken> highest = ParseFencingToken(stored);
  if (highest.ok()) return CheckFence(*highest, token);
  return absl::DataLossError(
      absl::StrCat("the fence ", Quoted(fence),
                   " does not hold a token of the form GENERATION.VALUE"));
}

// Repeats `attempt` while it returns false, which means that another writer
// came between its reads and its commit.
inline absl::Status RetryOnConflict(
    absl::FunctionRef<absl::StatusOr<bool>()> attempt) {
  constexpr int kAttemptsMax = 100;
  for (int i = 0; i < kAttemptsMax; ++i) {
    const absl::StatusOr<bool> committed = attempt();
    if (!committed.ok() || *committed) return committed.status();
  }
  return absl::UnavailableError(absl::StrCat(
      "the write conflicted with other writers ", kAttemptsMax, " times"));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_FENCED_WRITE_H_
