// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/locks/stored_registers.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/crc32c.h"
#include "src/internal/quoted.h"
#include "src/lock/cas/cas_register.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

namespace {

bool IsOfLock(const std::string& key) {
  return absl::StartsWith(key, internal::CasRegisterKey(""));
}

uint64_t FloorIn(Edit& edit) {
  return edit.Read<FloorEntry>(KeyOf(Table::kFloor))
      .value_or(FloorEntry())
      .version;
}

// Returns the register for a key that has no entry in the store. If the key
// belongs to a lock, the register says that the lock is free, and its version
// is the *floor*, which is at least as high as the version of any deleted
// register. So deleting a register never lowers its version (rule E5 of
// DESIGN.md).
RegisterEntry MissingRegister(const std::string& key, Edit& edit) {
  const uint64_t version = IsOfLock(key) ? FloorIn(edit) : 0;
  return {key, version == 0 ? "" : internal::EncodeCasRegister({}), version,
          edit.time(), 0};
}

// Returns whether the slot after `place` is in use. If so, the entry at `place`
// must not be deleted. The reason is that registers are kept in a hash table
// with linear probing (see FindRegister). A lookup stops at the first empty
// slot, so it could miss the entries that follow a deleted one.
bool HasSuccessor(const std::string& key, const std::string& place,
                  Edit& edit) {
  uint32_t slot = internal::Crc32c(key);
  while (KeyOf(Table::kRegister, slot) != place) ++slot;
  return edit.Get(KeyOf(Table::kRegister, ++slot)).has_value();
}

// Returns the register named `key`, and sets `place` to the key under which the
// KeyValueStore holds that register. A register's name may be too long to serve
// as a key there. So each register is stored under a 32-bit slot number, as in
// a hash table with linear probing.
RegisterEntry FindRegister(const std::string& key, Edit& edit,
                           std::string* place) {
  for (uint32_t slot = internal::Crc32c(key);; ++slot) {
    *place = KeyOf(Table::kRegister, slot);
    std::optional<RegisterEntry> stored = edit.Read<RegisterEntry>(*place);
    if (!stored.has_value()) return MissingRegister(key, edit);
    if (stored->key == key) return *std::move(stored);
  }
}

}  // namespace

VersionedValue StoredRegisters::Read(const std::string& key, Edit& edit) {
  std::string place;
  RegisterEntry stored = FindRegister(key, edit, &place);
  // The current time and the stored time are both rounded down to microseconds,
  // so their difference can exceed the true age. Subtract one microsecond,
  // because a lease could otherwise end early.
  const uint64_t age = edit.time() - std::min(edit.time(), stored.time + 1);
  return {std::move(stored.value), stored.version, absl::Microseconds(age)};
}

void StoredRegisters::Get(std::string key, Done<VersionedValue> done) {
  Run(
      [name = std::move(key)](Edit& edit) -> absl::StatusOr<VersionedValue> {
        return Read(name, edit);
      },
      std::move(done));
}

void StoredRegisters::DeleteFreeLocks(absl::Duration age) {
  DeleteFreeLocksFrom(KeyOf(Table::kRegister), age);
}

// Deletes in batches, so that other operations on the store can run in between.
// After an error, the next call of DeleteFreeLocks deletes the rest.
void StoredRegisters::DeleteFreeLocksFrom(std::string first,
                                          absl::Duration age) {
  Run(
      [this, from = std::move(first), age](Edit& edit) {
        const std::string released = internal::EncodeCasRegister({});
        int left = 256;
        edit.set_urgency(Edit::kSyncSoon);
        edit.ReadRange<RegisterEntry>(
            from, EndOf(KeyOf(Table::kRegister)),
            [&](const std::string& place, const RegisterEntry& entry) {
              if (left-- == 0) {
                DeleteFreeLocksFrom(place, age);
                return false;
              }
              if (IsOfLock(entry.key) && entry.value == released &&
                  absl::Microseconds(entry.time) + age <=
                      absl::Microseconds(edit.time()) &&
                  !HasSuccessor(entry.key, place, edit)) {
                edit.Write(KeyOf(Table::kFloor),
                           FloorEntry{std::max(FloorIn(edit), entry.version)});
                edit.Put(place, std::nullopt);
              }
              return edit.ok();
            });
        return edit.status();
      },
      [](const absl::Status&) {});
}

void StoredRegisters::Set(uint64_t request, std::string key,
                          uint64_t expected_version, std::string value,
                          Done<uint64_t> done) {
  Run(
      [next = RegisterEntry{std::move(key), std::move(value),
                            expected_version + 1, 0, request}](
          Edit& edit) mutable -> absl::StatusOr<uint64_t> {
        std::string place;
        const RegisterEntry stored = FindRegister(next.key, edit, &place);
        if (next.request != 0 && next.request == stored.request)
          return stored.version;
        if (stored.version + 1 != next.version) {
          return absl::AbortedError(absl::StrCat(
              "register ", internal::Quoted(next.key), " is at version ",
              stored.version, ", and not at ", next.version - 1));
        }
        next.time = edit.time();
        edit.Write(place, next);
        return next.version;
      },
      std::move(done));
}

void RaiseLockVersions(uint64_t version, Edit& edit) {
  if (FloorIn(edit) < version)
    edit.Write(KeyOf(Table::kFloor), FloorEntry{version});
  const std::string table = KeyOf(Table::kRegister);
  edit.ReadRange<RegisterEntry>(
      table, EndOf(table), [&](const std::string& place, RegisterEntry entry) {
        if (IsOfLock(entry.key) && entry.version < version) {
          entry.version = version;
          edit.Write(place, entry);
        }
        return true;
      });
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
