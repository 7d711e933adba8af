// SPDX-License-Identifier: Apache-2.0

#include "trivet/store/blocking_store.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/internal/fork_generation.h"
#include "src/io/batch_thread.h"
#include "trivet/host/versioned_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

class StoreThread : public internal::ForkGuard {
 public:
  explicit StoreThread(std::unique_ptr<BlockingStore> store)
      : store_(std::move(store)) {}
  ~StoreThread() {
    is_closing_ = true;
    thread_.Stop();
  }

  absl::Status Start() {
    return thread_.Start([](std::vector<Request>* batch) {
      for (Request& request : *batch) std::move(request)();
    });
  }

  template <typename T, typename Call>
  void Add(Call call, VersionedStore::Done<T> done) {
    if (IsForked()) return std::move(done)(CheckNotForked());
    if (is_closing_) return std::move(done)(Closing());
    thread_.Push([this, outages = outages_.load(), call = std::move(call),
                  done = std::move(done)]() mutable {
      if (is_closing_) return std::move(done)(Closing());
      if (outages != outages_) return std::move(done)(outage_);
      absl::StatusOr<T> result = call(*store_);
      if (absl::IsUnavailable(result.status())) {
        outage_ = result.status();
        ++outages_;
      }
      std::move(done)(std::move(result));
    });
  }

 private:
  using Request = absl::AnyInvocable<void() &&>;

  static absl::Status Closing() {
    return absl::UnavailableError("the store is being destroyed");
  }

  const std::unique_ptr<BlockingStore> store_;
  std::atomic<bool> is_closing_{false};
  std::atomic<uint64_t> outages_{0};  // Calls that returned kUnavailable.
  absl::Status outage_;               // The last of them. Only for the thread.
  internal::BatchThread<Request> thread_;
};

class ThreadedStore final : public VersionedStore {
 public:
  explicit ThreadedStore(std::shared_ptr<StoreThread> thread)
      : owner_(std::move(thread)) {}

  void Get(std::string key, Done<VersionedValue> done) override {
    thread_.Add<VersionedValue>(
        [key = std::move(key)](BlockingStore& store) { return store.Get(key); },
        std::move(done));
  }

  void CompareAndSet(std::string key, uint64_t expected_version,
                     std::string value, Done<uint64_t> done) override {
    thread_.Add<uint64_t>(
        [key = std::move(key), expected_version,
         value = std::move(value)](BlockingStore& store) {
          return store.CompareAndSet(key, expected_version, value);
        },
        std::move(done));
  }

 private:
  const std::shared_ptr<StoreThread> owner_;
  StoreThread& thread_ = *owner_;  // For callbacks during owner_'s destruction.
};

}  // namespace

absl::StatusOr<std::unique_ptr<VersionedStore>> MakeVersionedStore(
    std::unique_ptr<BlockingStore> store) {
  if (store == nullptr) return absl::InvalidArgumentError("store is null");
  auto thread = internal::MakeForkSafe<StoreThread>(std::move(store));
  if (absl::Status started = thread->Start(); !started.ok()) return started;
  return std::make_unique<ThreadedStore>(std::move(thread));
}

TRIVET_NAMESPACE_END
}  // namespace trivet
