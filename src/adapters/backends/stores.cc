// SPDX-License-Identifier: Apache-2.0
//
// Finds and opens the store that a URL's scheme names. The store is either
// built in, or a user has added it with RegisterStore.

#include "src/adapters/backends/stores.h"

#include <atomic>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/adapters/backends/backend_url.h"
#include "src/adapters/backends/url_options.h"
#include "src/internal/quoted.h"
#include "trivet/adapters/backends/open_lock_backend.h"
#include "trivet/adapters/backends/open_versioned_store.h"
#include "trivet/adapters/backends/register_store.h"
#include "trivet/host/connection_log.h"
#include "trivet/host/executor.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/cas_lock_backend.h"
#include "trivet/lock/lock_backend.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::Quoted;
using internal::Store;

// The stores from RegisterStore form a list that only grows. The list has no
// mutex, because a forked child could inherit a mutex in the locked state.
struct UserStore {
  Store store;
  const UserStore* next;
};
std::atomic<const UserStore*> user_stores{nullptr};

const Store* FindUserStore(const UserStore* list, const std::string& scheme) {
  for (; list != nullptr; list = list->next) {
    if (list->store.schemes[0].name == scheme) return &list->store;
  }
  return nullptr;
}

std::string KnownSchemes() {
  std::vector<std::string> names;
  for (const Store& store : internal::BuiltInStores()) {
    for (const Store::Scheme& scheme : store.schemes) {
      if (scheme.syntax != nullptr) names.push_back(scheme.name);
    }
  }
  for (const UserStore* user = user_stores; user != nullptr; user = user->next)
    names.push_back(user->store.schemes[0].name);
  return absl::StrJoin(names, ", ");
}

std::string SchemesWithRegisters() {
  std::vector<std::string> names;
  for (const Store& store : internal::BuiltInStores()) {
    if (store.open_registers) names.push_back(store.schemes[0].name);
  }
  return names.empty() ? "" : "; use one of " + absl::StrJoin(names, ", ");
}

// Owns the VersionedStore on which a CasLockBackend builds its locks. This
// struct is the first base class of OwningCasBackend, so that the
// VersionedStore is destroyed after the CasLockBackend.
struct OwnedRegisters {
  std::unique_ptr<VersionedStore> registers;
};
class OwningCasBackend final : private OwnedRegisters, public CasLockBackend {
 public:
  OwningCasBackend(Executor* executor, std::unique_ptr<VersionedStore> store)
      : OwnedRegisters{std::move(store)},
        CasLockBackend(executor, registers.get()) {}
};

}  // namespace

const Store* internal::FindStore(const std::string& scheme) {
  if (const Store* store = FindUserStore(user_stores, scheme)) return store;
  return FindBuiltInStore(scheme);
}

absl::Status internal::CheckStoreExists(const std::string& text) {
  const absl::StatusOr<StoreUrl> url = ParseBackendUrl(text);
  const Store* const store = url.ok() ? FindStore(url->scheme) : nullptr;
  std::error_code error;
  if (store == nullptr || !store->path_is_file ||
      std::filesystem::exists(url->path, error) || error)
    return absl::OkStatus();
  return absl::NotFoundError(absl::Utf8SafeCHexEscape(url->path) +
                             " does not exist; check the URL");
}

const Store* internal::FindBuiltInStore(const std::string& scheme) {
  for (const Store& store : BuiltInStores()) {
    for (const Store::Scheme& known : store.schemes) {
      if (known.name == scheme) return &store;
    }
  }
  return nullptr;
}

std::string internal::NotBuilt(const Store& store, const std::string& scheme) {
  return "this trivet was built without an adapter for " + scheme + "; " +
         store.how_to_build;
}

std::string internal::BackendUrlHelp() {
  std::string help;
  for (const Store& store : BuiltInStores()) {
    for (const Store::Scheme& scheme : store.schemes) {
      if (scheme.syntax == nullptr) continue;
      absl::StrAppend(&help, "  ", scheme.name, ":", scheme.syntax, "\n");
    }
  }
  return help +
         "  Instead of a password: ?password_file=FILE\n"
         "  For every server but zk: ?answer_timeout=2s\n"
         "  For mysql, kubernetes and s3: ?wait_for_server=true retries a "
         "closed port\n";
}

absl::Status RegisterStore(StoreType type) {
  const std::string scheme = absl::AsciiStrToLower(type.scheme);
  const std::string name = "StoreType.scheme " + Quoted(type.scheme);
  if (!internal::IsScheme(scheme)) {
    return absl::InvalidArgumentError(
        name + " must be a letter, then letters, digits, '+', '-' and '.'");
  }
  if (!type.open_registers && !type.open_locks) {
    return absl::InvalidArgumentError(name +
                                      " needs open_registers or open_locks");
  }
  auto check = [names = std::move(type.options)](const StoreUrl& url) {
    return internal::CheckOptionNames(url, names);
  };
  auto user =
      std::make_unique<UserStore>(UserStore{{{{scheme}},
                                             std::move(check),
                                             std::move(type.open_locks),
                                             std::move(type.open_registers)},
                                            user_stores});
  do {
    if (FindUserStore(user->next, scheme) != nullptr)
      return absl::AlreadyExistsError(name + " is already registered");
  } while (!user_stores.compare_exchange_weak(user->next, user.get()));
  std::ignore = user.release();  // The list owns it.
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<LockBackend>> OpenLockBackend(
    std::string_view text, Executor* executor, ConnectionLog log) {
  absl::StatusOr<StoreUrl> url = internal::ParseBackendUrl(text);
  if (!url.ok()) return url.status();
  url->log = std::move(log);
  const Store* const store = internal::FindStore(url->scheme);
  if (store == nullptr || !store->has_leases()) {
    return internal::UrlError("names the unknown store " + Quoted(url->scheme) +
                              "; use one of " + KnownSchemes());
  }
  if (absl::Status valid = store->check(*url); !valid.ok()) return valid;
  if (store->open_locks) return store->open_locks(*url, executor);
  if (!store->open_registers)
    return absl::UnimplementedError(internal::NotBuilt(*store, url->scheme));
  auto registers = store->open_registers(*url);
  if (!registers.ok()) return registers.status();
  return std::make_unique<OwningCasBackend>(executor, *std::move(registers));
}

absl::StatusOr<std::unique_ptr<VersionedStore>> OpenVersionedStore(
    std::string_view text, ConnectionLog log) {
  absl::StatusOr<StoreUrl> url = internal::ParseBackendUrl(text);
  if (!url.ok()) return url.status();
  url->log = std::move(log);
  const Store* const store = internal::FindStore(url->scheme);
  if (store != nullptr && !store->how_to_build.empty())
    return absl::UnimplementedError(internal::NotBuilt(*store, url->scheme));
  if (store == nullptr || !store->open_registers) {
    return absl::UnimplementedError("this trivet has no registers for " +
                                    Quoted(url->scheme) +
                                    SchemesWithRegisters());
  }
  if (absl::Status valid = store->check(*url); !valid.ok()) return valid;
  return store->open_registers(*url);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
