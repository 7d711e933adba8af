// SPDX-License-Identifier: Apache-2.0
//
// LeaseSet holds several locks, which LockAll acquires together: all or none.
//
//   absl::StatusOr<LeaseSet> both =
//       LockAll(locks.get(), {"account/7", "account/3"}, absl::Seconds(30));
//   if (!both.ok()) return both.status();
//   Transfer(both->fencing_token("account/3"),
//            both->fencing_token("account/7"));
//
// LockAll takes free locks together, and waits for the others in the order of
// their names, so LockAll calls do not deadlock with each other. A caller that
// already holds another lock can still deadlock.
//
// Each lease in the set can be lost separately. CheckHeld reports such a loss.
// The other leases stay held until the set is released.

#ifndef TRIVET_LOCK_LEASE_SET_H_
#define TRIVET_LOCK_LEASE_SET_H_

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "trivet/config.h"
#include "trivet/lock/fencing_token.h"
#include "trivet/lock/lock_client.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

class LockAllCall;  // Implements LockAllAsync.

// Holds its locks until released or destroyed. Move-only; a moved-from set
// holds nothing. Must not outlive its LockClient. Thread-safe.
class TRIVET_EXPORT LeaseSet {
 public:
  LeaseSet(LeaseSet&&) noexcept = default;
  LeaseSet& operator=(LeaseSet&&) noexcept = default;
  ~LeaseSet() = default;  // Releases without waiting for the backend.

  // Returns the leases, sorted by lock name.
  const std::vector<Lease>& leases() const { return leases_; }

  // Returns the fencing token for `lock`. If `lock` is not in the set, the
  // token's value is 0, which every FencingGate refuses.
  FencingToken fencing_token(std::string_view lock) const;

  // Returns the first error of Lease::CheckHeld, or OK if all leases are
  // certainly held now.
  absl::Status CheckHeld() const;

  // Returns the shortest Lease::ValidFor in the set.
  absl::Duration ValidFor() const;

  // Calls `on_lost` once, for the first lease of the set that is lost. See
  // Lease::OnLost for the details.
  void OnLost(absl::AnyInvocable<void(absl::Status why) &&> on_lost);

  // Releases all leases; none counts as held after this call. When every
  // release has completed, `done` receives OK or the first error of
  // Lease::ReleaseAsync.
  void ReleaseAsync(absl::AnyInvocable<void(absl::Status) &&> done);

  // The blocking form of ReleaseAsync.
  absl::Status Release();

  // Takes a completion token, such as kFuture, in place of the callback, and
  // returns a future or an awaitable. See trivet/host/completion.h.
  template <typename Token, typename = typename Token::IsCompletionToken>
  [[nodiscard]] auto ReleaseAsync(const Token& token) {
    return token.template Start<absl::Status>(
        [this](auto done) { this->ReleaseAsync(std::move(done)); });
  }

 private:
  friend class LockAllCall;
  explicit LeaseSet(std::vector<Lease> leases) : leases_(std::move(leases)) {}
  std::vector<Lease> leases_;
};

// A handle that cancels a LockAllAsync call. It may outlive the LockClient.
class TRIVET_EXPORT LockAllWaiting {
 public:
  LockAllWaiting() = default;  // Cancel does nothing.

  // Makes the call fail with kCancelled, unless it has already completed.
  void Cancel();

 private:
  friend class LockAllCall;
  explicit LockAllWaiting(std::weak_ptr<LockAllCall> call)
      : call_(std::move(call)) {}
  std::weak_ptr<LockAllCall> call_;
};

using LockAllDone = absl::AnyInvocable<void(absl::StatusOr<LeaseSet>) &&>;

// Waits up to `timeout` in total for all of `locks`, ignoring duplicates. A
// zero timeout makes one attempt per lock. On any error, releases the locks
// already acquired.
//   kInvalidArgument  `locks` is empty.
//   kUnavailable      A lease was lost while the call waited for another lock.
// Other errors come from LockClient::LockAsync for one of the locks.
TRIVET_EXPORT LockAllWaiting LockAllAsync(LockClient* client,
                                          std::vector<std::string> locks,
                                          absl::Duration timeout,
                                          LockAllDone done);

// The blocking form of LockAllAsync.
TRIVET_EXPORT absl::StatusOr<LeaseSet> LockAll(LockClient* client,
                                               std::vector<std::string> locks,
                                               absl::Duration timeout);

// Takes a completion token, such as kFuture, in place of the callback, and
// returns a future or an awaitable. See trivet/host/completion.h.
template <typename Token, typename = typename Token::IsCompletionToken>
[[nodiscard]] auto LockAllAsync(LockClient* client,
                                std::vector<std::string> locks,
                                absl::Duration timeout, const Token& token) {
  return token.template Start<absl::StatusOr<LeaseSet>>(
      [client, names = std::move(locks), timeout](LockAllDone done) {
        return LockAllAsync(client, names, timeout, std::move(done));
      });
}

TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_LOCK_LEASE_SET_H_
