// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/journal/store_check.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/internal/guarded.h"
#include "src/internal/quoted.h"
#include "src/internal/runbooks.h"
#include "src/internal/status.h"
#include "src/parts/embed/assumptions.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

absl::Status Breach(const std::string& rule) {
  return absl::FailedPreconditionError(
      "the KeyValueStore breaks its contract: " + rule);
}

// Returns the version of the store's format, or `if_new` if the store is new.
absl::StatusOr<std::string> CheckLayout(KeyValueStore* store,
                                        const char* if_new) {
  const auto stored = store->Get(KeyOf(Table::kFormat));
  if (absl::IsNotFound(stored.status()))
    return Breach(
        "Get must return nullopt for a missing key, and not an error");
  if (!stored.ok()) return StoreError("Get", stored.status());
  if (const KeyValueStore::Value& version = *stored) {
    if (*version == kLayoutVersion || *version == kClusterLayoutVersion ||
        *version == kReplicasLayoutVersion)
      return *version;
    if (version->empty())
      return Breach("Get must return nullopt for a missing key, and not \"\"");
    return absl::UnimplementedError(
        absl::StrCat("the store has layout ", internal::Quoted(*version),
                     ", and this trivet reads only layouts up to ",
                     kReplicasLayoutVersion, "; use a newer trivet"));
  }
  const std::string prefix(KeyValueStore::kReservedPrefix);
  const auto others = store->Scan(prefix, EndOf(prefix), 1);
  if (!others.ok()) return StoreError("Scan", others.status());
  if (others->empty() || !IsOwnKey(others->front().first)) return if_new;
  // Keys under kLocalPrefix are reserved keys, but they hold the user's own
  // rows. The user may write them before trivet first opens the store. So the
  // store still counts as new if these are its only reserved keys. The same
  // holds for the mark of a backup. Both sort after all of trivet's tables.
  if (HasLocalPrefix(others->front().first) ||
      others->front().first == KeyValueStore::kBackupKey)
    return if_new;
  return absl::DataLossError(
      absl::StrCat("the store has the reserved key ",
                   internal::Quoted(others->front().first),
                   " but no layout version; move that key if it is yours, or "
                   "restore the store"));
}

// E8. A StoppedHost serves nothing, and ReplicatedRows handles the mark itself.
absl::Status CheckIsNoBackup(KeyValueStore* store, StoreUser user) {
  if (user == StoreUser::kStoppedHost || user == StoreUser::kReplicas)
    return absl::OkStatus();
  const auto mark = store->Get(std::string(KeyValueStore::kBackupKey));
  if (!mark.ok()) return StoreError("Get", mark.status());
  if (!mark->has_value()) return absl::OkStatus();
  const auto refuse = [](const char* runbook, const char* remedy) {
    return internal::WithRunbook(
        runbook,
        absl::DataLossError(absl::StrCat(
            "the store is a backup, so it may lack commits; ", remedy)));
  };
  if (user == StoreUser::kCluster) {
    return refuse(internal::runbook::kOwnServerDiskLost,
                  "stop all nodes, and call embed::RepairCluster with this "
                  "node named as damaged");
  }
  if (user == StoreUser::kHost) {
    return refuse(internal::runbook::kOwnServerRepairByHand,
                  "repair it with embed::StoppedHost, and call AcceptBackup");
  }
  return refuse(internal::runbook::kParticipantDataLost,
                "delete its entry KeyValueStore::kBackupKey, and repair the "
                "roles and locks that use the store before they serve");
}

absl::Status CheckReads(KeyValueStore* store,
                        const KeyValueStore::Entries& all) {
  for (const auto& [key, value] : all) {
    const auto got = store->Get(key);
    if (!got.ok()) return StoreError("Get", got.status());
    if (*got != value)
      return Breach(
          "Get must return what was written last, also for an empty value, "
          "zero "
          "bytes, or a key of KeySizeMax() bytes");
  }
  const auto expect = [&](const std::string& first, const std::string& end,
                          size_t limit, const KeyValueStore::Entries& wanted,
                          const char* rule) {
    const auto got = store->Scan(first, end, limit);
    if (!got.ok()) return StoreError("Scan", got.status());
    return *got == wanted ? absl::OkStatus() : Breach(rule);
  };
  const std::string table = KeyOf(Table::kProbe);
  absl::Status status =
      expect(all[1].first, all[2].first, all.size(), {all[1]},
             "Scan must include `first`, and stop before `end`");
  status.Update(expect(table, EndOf(table), all.size(), all,
                       "Scan must start at the next key if `first` is missing, "
                       "and order keys as memcmp does"));
  status.Update(expect(table, EndOf(table), 2, {all[0], all[1]},
                       "Scan must stop after `limit` entries"));
  return status;
}

absl::Status Probe(KeyValueStore* store, const std::string& version) {
  constexpr size_t kProbedSizeMax = 4096;
  std::string longest = KeyOf(Table::kProbe, uint8_t{0xFF});
  longest.resize(std::min(store->KeySizeMax(), kProbedSizeMax), 'x');
  const KeyValueStore::Entries all = {
      {KeyOf(Table::kProbe, uint16_t{1}), ""},
      {KeyOf(Table::kProbe, uint16_t{2}), std::string("\0\xFF", 2)},
      {KeyOf(Table::kProbe, uint8_t{0x7F}), "a"},
      {KeyOf(Table::kProbe, uint8_t{0x80}), "b"},
      {longest, "c"}};
  KeyValueStore::Writes writes = {{KeyOf(Table::kFormat), version},
                                  {KeyOf(Table::kProbe), std::nullopt}};
  // If an earlier run of Probe crashed, the key that it used as `longest` may
  // still be in the store. That key's length depended on KeySizeMax, which may
  // have changed since then. So the exact key is unknown, and must be found
  // with a scan.
  const std::string tail = KeyOf(Table::kProbe, uint8_t{0xFF});
  const auto left = store->Scan(tail, EndOf(tail), 1);
  if (!left.ok()) return StoreError("Scan", left.status());
  if (!left->empty() && absl::StartsWith(left->front().first, tail))
    writes[left->front().first] = std::nullopt;
  for (const auto& [key, value] : all) writes[key] = value;
  writes[longest] = "an earlier value";
  absl::Status status = store->WriteAndSync(writes);
  if (status.ok()) status = store->WriteAndSync({all.back()});
  if (!status.ok()) {
    return internal::WithContext(
        absl::StrCat("writing an empty value and a key of ", longest.size(),
                     " bytes, and deleting a missing key"),
        StoreError("WriteAndSync", status));
  }
  status = CheckReads(store, all);
  for (const auto& [key, value] : all) writes[key] = std::nullopt;
  status.Update(StoreError("WriteAndSync", store->WriteAndSync(writes)));
  if (!status.ok()) return status;
  const auto deleted = store->Get(longest);
  if (!deleted.ok()) return StoreError("Get", deleted.status());
  return deleted->has_value()
             ? Breach("WriteAndSync must delete a key whose value is nullopt")
             : absl::OkStatus();
}

}  // namespace

absl::Status CheckStore(KeyValueStore* store, StoreUser user) {
  if (absl::Status medium = CheckMediumOf(*store); !medium.ok()) return medium;
  absl::Status status = internal::Guarded([&] {
    if (store->KeySizeMax() < kOwnKeySizeMax) {
      return Breach(absl::StrCat("KeySizeMax() is ", store->KeySizeMax(),
                                 "; it must be at least ", kOwnKeySizeMax));
    }
    const bool replicates = user == StoreUser::kReplicas;
    const absl::StatusOr<std::string> version = CheckLayout(
        store, replicates ? kReplicasLayoutVersion : kLayoutVersion);
    if (!version.ok()) return version.status();
    if ((*version == kReplicasLayoutVersion) != replicates) {
      return absl::FailedPreconditionError(
          replicates ? "the store belongs to a Host or Cluster; ReplicatedRows "
                       "needs a store of its own"
                     : "the store belongs to embed::ReplicatedRows; open it "
                       "with that");
    }
    if (*version == kClusterLayoutVersion &&
        (user == StoreUser::kStorage || user == StoreUser::kHost)) {
      return absl::FailedPreconditionError(
          "the store belongs to a cluster; open it with embed::Cluster");
    }
    const absl::Status current = CheckIsNoBackup(store, user);
    return current.ok() ? Probe(store, *version) : current;
  });
  if (!absl::IsInternal(status)) return status;
  return absl::UnavailableError(
      absl::StrCat("KeyValueStore: ", status.message()));
}

absl::Status CheckMediumOf(const KeyValueStore& store) {
  return StoreError("CheckStoreMedium", internal::Guarded([&] {
                      return store.CheckStoreMedium();
                    }));
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
