// SPDX-License-Identifier: Apache-2.0

#include "src/internal/reservation.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/internal/fork_generation.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/internal/simulated_process.h"
#include "trivet/host/transport.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

struct Reservation::Entry {
  bool Excludes(const Entry& other) const {
    if (name != other.name || (is_shared && other.is_shared)) return false;
    return has_ended == nullptr || !has_ended();
  }

  const void* object;
  std::string name;  // Empty for a store.
  bool is_shared;
  HasEnded has_ended;
  ForkGuard owner = {};
};

struct Reservation::List : ForkGuard {
  Mutex mu;
  std::multimap<const void*, const Entry*> by_object ABSL_GUARDED_BY(mu);
};

Reservation::Reservation() = default;

Reservation::~Reservation() { Release(); }

absl::Status Reservation::TakeStore(const void* store,
                                    const SimulatedProcess* process) {
  const auto has_crashed = [process] {
    return process != nullptr && process->HasCrashed();
  };
  if (Take({store, "", /*is_shared=*/false, has_crashed}))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the KeyValueStore is already in use, and a second user would overwrite "
      "the first one's writes; destroy the Cluster, ReplicatedRows, Host, "
      "StoppedHost or Storage that uses it, and all objects that such a "
      "Storage has returned");
}

absl::Status Reservation::TakeName(const Transport* transport,
                                   const std::string& name, NameUser user,
                                   HasEnded has_ended) {
  const bool is_role = user == NameUser::kRole;
  if (Take({transport, name, /*is_shared=*/is_role, std::move(has_ended)}))
    return absl::OkStatus();
  return absl::AlreadyExistsError(
      absl::StrCat("the name ", Quoted(name), " is already in use on this Node",
                   is_role ? ", by a Cluster or ReplicatedRows" : "",
                   "; destroy its user first, or choose another name"));
}

bool Reservation::HasName(const Transport* transport, const std::string& name) {
  auto& list = OfThisProcess<List>();
  const MutexLock lock(&list.mu);
  const auto [first, end] = list.by_object.equal_range(transport);
  return std::any_of(first, end,
                     [&](const auto& at) { return at.second->name == name; });
}

bool Reservation::Take(Entry entry) {
  Release();
  auto& list = OfThisProcess<List>();
  const MutexLock lock(&list.mu);
  const auto [first, end] = list.by_object.equal_range(entry.object);
  for (auto other = first; other != end; ++other) {
    if (other->second->Excludes(entry)) return false;
  }
  entry_ = std::make_unique<Entry>(std::move(entry));
  list.by_object.emplace(entry_->object, entry_.get());
  return true;
}

void Reservation::Release() {
  const std::unique_ptr<Entry> entry = std::move(entry_);
  if (entry == nullptr || entry->owner.IsForked()) return;
  auto& list = OfThisProcess<List>();
  const MutexLock lock(&list.mu);
  auto at = list.by_object.lower_bound(entry->object);
  while (at->second != entry.get()) ++at;
  list.by_object.erase(at);
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
