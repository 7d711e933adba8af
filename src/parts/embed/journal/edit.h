// SPDX-License-Identifier: Apache-2.0
//
// Edit: the reads and writes of one *job*, an operation that runs on the
// Journal's thread. The Journal keeps all of an edit's writes or none. After a
// failed read, all later reads return nothing, so it is enough to check ok()
// once, after the last read. Make that check before changing any state in
// memory.
//
// Thread safety: only the journal's thread may use it.

#ifndef TRIVET_SRC_PARTS_EMBED_JOURNAL_EDIT_H_
#define TRIVET_SRC_PARTS_EMBED_JOURNAL_EDIT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "src/parts/embed/journal/failed_reads.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/config.h"
#include "trivet/parts/embed/key_value_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

// Jobs read the store through the overlay, so they also see the changes of
// earlier jobs that have not been written to the store yet.
struct Overlay {
  KeyValueStore* store = nullptr;
  KeyValueStore::Writes unwritten;
  KeyValueStore::Writes cached;  // See IsCached.
  // A cache for Edit::IdOf.
  std::map<std::string, NameId> ids;
  FailedReads failed_reads;
};

// Converts an error of the store to kUnavailable, because the coordinator and
// the participant give kAborted and kDataLoss a special meaning.
TRIVET_EXPORT absl::Status StoreError(const char* method,
                                      const absl::Status& error);

class TRIVET_EXPORT Edit {
 public:
  using Value = KeyValueStore::Value;

  // The urgency decides when the writes are synced, and when the job is
  // *answered*, which means that its callback gets the result.
  enum Urgency {
    kSyncNow,
    // The job is answered after its sync, which is delayed a little so that
    // other jobs can share it.
    kSyncSoon,
    // The job may be answered before its own writes are durable. But if another
    // job is waiting for a sync, this job's answer waits for that sync too.
    kLazy,
    // The job is answered without waiting for any sync.
    kEarly,
  };

  Edit(Overlay* overlay, uint64_t time, absl::Status status)
      : overlay_(overlay), time_(time), status_(std::move(status)) {}

  bool ok() const { return status_.ok(); }
  const absl::Status& status() const { return status_; }
  uint64_t time() const { return time_; }  // See ClockEntry.
  void set_urgency(Urgency urgency) { urgency_ = urgency; }

  Value Get(const std::string& key);
  void Put(std::string key, Value value) {
    // Pass end() as the insertion hint. The new key usually belongs there,
    // because a log writes and deletes its records in the order of their keys.
    writes_.insert_or_assign(writes_.end(), std::move(key), std::move(value));
  }

  // Visits the entries in [first, end) while `visit` returns true. `visit` may
  // write the entry that it is visiting.
  void Scan(
      std::string first, const std::string& end,
      absl::FunctionRef<bool(const std::string& key, const std::string& value)>
          visit);
  bool HasAny(const std::string& first, const std::string& end);

  // The following methods decode and encode trivet's own entries. If they read
  // a damaged entry, status() becomes an error.
  template <typename T>
  std::optional<T> Read(const std::string& key) {
    const Value value = Get(key);
    if (!value.has_value()) return std::nullopt;
    return Decode<T>(key, *value);
  }
  template <typename T>
  void Write(const std::string& key, const T& entry) {
    Put(key, Seal(entry, key));
  }
  template <typename T, typename Visit>
  void ReadRange(const std::string& first, const std::string& end,
                 Visit visit) {
    Scan(first, end, [&](const std::string& key, const std::string& value) {
      std::optional<T> entry = Decode<T>(key, value);
      return entry.has_value() && visit(key, *std::move(entry));
    });
  }

  // Returns the short id that stands for `name` in keys. Assigns a new id if
  // the name has none yet.
  NameId IdOf(const std::string& name);

  // Fails the edit because the entry at `key` is missing or contradicts other
  // entries.
  void FailAsDamaged(const std::string& key);

  // Fails the edit because the stored `value` cannot be decoded. The store
  // counts as unhealthy until the entry's value changes.
  void FailAsUndecodable(const std::string& key, const std::string& value);

  // This accessor is for the repair of a stopped node, which runs without a
  // Journal and so must pass the writes to the store itself.
  const KeyValueStore::Writes& writes() const { return writes_; }

 private:
  friend class Journal;

  template <typename T>
  std::optional<T> Decode(const std::string& key, const std::string& value) {
    std::optional<T> entry = Unseal<T>(value, key);
    if (!entry.has_value()) FailAsUndecodable(key, value);
    return entry;
  }

  Overlay* overlay_;
  uint64_t time_;
  absl::Status status_;
  Urgency urgency_ = kSyncNow;
  KeyValueStore::Writes writes_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_JOURNAL_EDIT_H_
