// SPDX-License-Identifier: Apache-2.0
//
// MergedReads: lets the reads of a key that are queued in a lane share one
// request. Otherwise, each caller that reads a lock would delay the other
// callers of that lock by a round trip.
//
// A read joins only a request that has not been sent yet, so its result is
// never older than the start of the read.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_STORE_MERGED_READS_H_
#define TRIVET_SRC_STORE_MERGED_READS_H_

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "src/internal/mutex.h"
#include "src/store/lanes.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

template <typename T>
class MergedReads {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<T>) &&>;

  // Like Lanes::Add. This object must outlive the calls of `lanes`.
  template <typename Session, typename Read>
  void Add(Lanes<Session>& lanes, const std::string& key, Read read,
           Done done) {
    std::shared_ptr<Callers> callers;
    {
      const MutexLock lock(&mu_);
      std::shared_ptr<Callers>& open = open_[key];
      if (open != nullptr) return open->push_back(std::move(done));
      callers = open = std::make_shared<Callers>();
      callers->push_back(std::move(done));
    }
    lanes.Add(
        key,
        [this, key, callers, read = std::move(read)](Session& session) {
          Close(key, callers.get());
          return read(session);
        },
        [this, key, callers](const absl::StatusOr<T>& result) {
          // A request that failed before it was sent has not been closed yet.
          Close(key, callers.get());
          for (Done& caller : *callers) std::move(caller)(result);
        });
  }

  // Call this before adding a write of `key`. Later reads then start a new
  // request behind the write, instead of joining a request ahead of it.
  void OnWrite(const std::string& key) {
    const MutexLock lock(&mu_);
    open_.erase(key);
  }

 private:
  using Callers = std::vector<Done>;

  void Close(const std::string& key, const Callers* callers) {
    const MutexLock lock(&mu_);
    const auto found = open_.find(key);
    if (found != open_.end() && found->second.get() == callers)
      open_.erase(found);
  }

  Mutex mu_;
  std::map<std::string, std::shared_ptr<Callers>> open_ ABSL_GUARDED_BY(mu_);
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_STORE_MERGED_READS_H_
