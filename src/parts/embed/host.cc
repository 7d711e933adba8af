// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/embed/host.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/parts/embed/host_node.h"
#include "src/txn/outcome.h"
#include "src/txn/requests/results.h"
#include "trivet/host/executor.h"
#include "trivet/lock/lock_client.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class Host::Impl : public HostNode {};

absl::StatusOr<std::unique_ptr<Host>> Host::Open(KeyValueStore* store,
                                                 HostOptions options) {
  auto impl = std::make_unique<Impl>();
  absl::Status status = impl->Open(store, std::move(options), {});
  if (!status.ok()) return status;
  return std::unique_ptr<Host>(new Host(std::move(impl)));
}

Host::Host(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Host::~Host() { impl_->Close(); }

int Host::fd() const { return impl_->fd(); }

void Host::Poll() { impl_->Poll(); }

Executor* Host::executor() { return &impl_->executor(); }

bool Host::Deliver(std::string_view bytes) {
  return impl_->router().Deliver(bytes);
}

void Host::CommitAsync(std::string key, std::vector<Branch> branches,
                       absl::Duration timeout, CommitDone done,
                       CommitOptions options) {
  impl_->Run(
      internal::RunOptions::ForCommit(std::move(key), std::move(options)),
      std::move(branches), timeout,
      internal::PassResultsTo(impl_->OnLoop(std::move(done))));
}

void Host::LookUpAsync(std::string key, std::string node,
                       absl::Duration timeout, Done<Found> done) {
  impl_->Run(internal::RunOptions::ForLookUp(std::move(key)),
             {{std::move(node), ""}}, timeout,
             [reply = impl_->OnLoop(std::move(done))](
                 absl::StatusOr<internal::Outcome> outcome) mutable {
               std::move(reply)(internal::LookUpResultOf(std::move(outcome)));
             });
}

void Host::TransactAsync(LocalWork work, absl::Duration timeout,
                         LocalDone done) {
  impl_->Transact(std::move(work), timeout, impl_->OnLoop(std::move(done)));
}

LockClient* Host::locks() { return impl_->locks(); }

void Host::StopAsync(absl::Duration timeout, Done<absl::Status> done) {
  impl_->Stop(timeout, impl_->OnLoop(std::move(done)));
}

absl::Status Host::Health() const { return impl_->Health(); }

HostStatus Host::Status() const { return impl_->Status(); }

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
