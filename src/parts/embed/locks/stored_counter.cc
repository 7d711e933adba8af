// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/locks/stored_counter.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/quorum/token_counter.h"
#include "src/internal/bytes.h"
#include "src/internal/mutex.h"
#include "src/internal/random.h"
#include "src/lock/cas/cas_register.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/journal.h"
#include "src/parts/embed/journal/layout.h"
#include "src/parts/embed/locks/stored_registers.h"
#include "trivet/host/versioned_store.h"
#include "trivet/parts/embed/host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {
namespace {

using internal::CounterReply;
using internal::CounterState;

// Calls `change` with the stored state, and stores the state if it has changed.
template <typename Change>
std::invoke_result_t<Change, CounterState*> WithCounter(Edit& edit,
                                                        Change change) {
  const std::string key = KeyOf(Table::kCounter);
  const std::string before = edit.Get(key).value_or(Seal(CounterState(), key));
  if (internal::ByteReader(before).Varint() > CounterState().version) {
    return absl::UnimplementedError(
        "the counter of fencing tokens has a later format; upgrade trivet");
  }
  std::optional<CounterState> state = Unseal<CounterState>(before, key);
  if (!state.has_value()) edit.FailAsUndecodable(key, before);
  if (!state.has_value() || !edit.ok()) return edit.status();
  auto result = change(&*state);
  if (std::string after = Seal(*state, key); after != before)
    edit.Put(key, std::move(after));
  return result;
}

}  // namespace

StoredCounter::StoredCounter(std::shared_ptr<Core> core, Peers* peers,
                             const HostOptions& options)
    : CoreUser(std::move(core)),
      peers_(peers),
      counter_(options.name,
               {options.lock_nodes.begin(), options.lock_nodes.end()},
               internal::RandomSeed()) {}

absl::Status StoredCounter::Open(std::string* warning) {
  if (peers_->empty()) return absl::OkStatus();
  return core_->journal().Call([this, warning](Edit& edit) {
    return WithCounter(edit, [this, warning](CounterState* state) {
      Publish(*state);
      absl::Status status = counter_.Open(state);
      *warning = counter_.WarnOfOneWayChange(*state);
      return status;
    });
  });
}

absl::Status StoredCounter::ForgetLists(Journal& journal) {
  return journal.Call([](Edit& edit) { return ForgetCounterLists(edit); });
}

void StoredCounter::Serve(internal::CounterRequest request,
                          VersionedStore::Done<CounterReply> done) {
  Run(
      [this,
       asked = std::move(request)](Edit& edit) -> absl::StatusOr<CounterReply> {
        const auto lease = internal::DecodeCasRegister(
            StoredRegisters::Read(internal::CasRegisterKey(asked.lock), edit));
        if (!lease.ok()) return lease.status();
        return WithCounter(edit, [&](CounterState* state) {
          return counter_.Serve(asked, *lease, state);
        });
      },
      std::move(done));
}

void StoredCounter::CatchUp() {
  internal::LockNodes awaited;
  internal::CounterRequest question;
  {
    const internal::MutexLock lock(&mu_);
    awaited = awaited_;
    question = question_;
  }
  for (const std::string& node : awaited) {
    peers_->at(node).AskCounter(
        question, [this, node](const absl::StatusOr<CounterReply>& reply) {
          if (reply.ok()) OnAnswer(node, *reply);
        });
  }
}

// Publish sets the status that Health returns, so it must not run until the new
// counter is durable on this node. Until then, another node may have the only
// durable copy of the highest fencing token. If Health already reported that
// this node has caught up, an operator might destroy that other node's store.
void StoredCounter::OnAnswer(const std::string& node, CounterReply reply) {
  Run(
      [this, node, reply](Edit& edit) {
        return WithCounter(
            edit, [&](CounterState* state) -> absl::StatusOr<CounterState> {
              counter_.OnAnswer(node, reply, state);
              return *state;
            });
      },
      [this](const absl::StatusOr<CounterState>& stored) {
        if (stored.ok()) Publish(*stored);
      });
}

void StoredCounter::Publish(const CounterState& state) {
  const internal::MutexLock lock(&mu_);
  health_ = counter_.CheckCaughtUp(state);
  awaited_ = counter_.awaited();
  question_ = counter_.Question(state);
}

absl::Status StoredCounter::Health() const {
  const internal::MutexLock lock(&mu_);
  return health_;
}

absl::StatusOr<CounterSummary> ReadCounter(Edit& edit) {
  return WithCounter(
      edit, [](const CounterState* state) -> absl::StatusOr<CounterSummary> {
        return CounterSummary{state->value, state->caught_up_with};
      });
}

absl::Status RaiseCounter(uint64_t value, Edit& edit) {
  return WithCounter(edit, [value](CounterState* state) {
    state->value = std::max(state->value, value);
    return absl::OkStatus();
  });
}

absl::Status ForgetCounterLists(Edit& edit) {
  return WithCounter(edit, [](CounterState* state) {
    internal::TokenCounter::ForgetLists(state);
    return absl::OkStatus();
  });
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
