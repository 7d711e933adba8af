// SPDX-License-Identifier: Apache-2.0
//
// RequestKeys: reads and writes the idempotency keys of the requests that have
// committed or were refused in one resource. All access goes through one Edit.
//
// Thread safety: only the journal's thread may use it.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_REQUEST_KEYS_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_REQUEST_KEYS_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "src/internal/bytes.h"
#include "src/parts/embed/assumptions.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class RequestKeys {
 public:
  RequestKeys(Edit* edit, NameId resource) : edit_(edit), resource_(resource) {}

  std::optional<RequestEntry> Find(const std::string& key) {
    return edit_->Read<RequestEntry>(KeyFor(key));
  }

  void Add(const std::string& key, const RequestEntry& request) {
    Store(key, request);
  }

  // A key can have both a commit and a refusal, because the replay after a
  // repair ignores refusals. The commit then counts, so call Find first.
  std::optional<RefusalEntry> FindRefusal(const std::string& key) {
    return edit_->Read<RefusalEntry>(KeyFor(NameOfRefusal(key)));
  }

  void AddRefusal(const std::string& key, const RefusalEntry& refusal) {
    Store(NameOfRefusal(key), refusal);
  }

  // A refusal is stored like a commit, but under a name that is too long to be
  // an idempotency key: the key, padded with zero bytes, and then the key's
  // size. So code that knows only commits never takes a refusal for a commit,
  // but still deletes the refusal when it expires, and copies it to the other
  // nodes of a Cluster. That includes release 0.13, after a rollback.
  static std::string NameOfRefusal(const std::string& key) {
    const std::string size = internal::ToBigEndian(key.size(), 2);
    std::string padded = key;
    padded.resize(kRefusalNameSize - size.size(), '\0');
    return padded + size;
  }

  // Deletes up to `limit` idempotency keys that are older than `cutoff`.
  // Returns whether there may be more. Sets `*swept` to the position of the
  // last deleted entry, so that the next call resumes its scan there. Otherwise
  // a store such as RocksDB would have to skip over the tombstones that earlier
  // calls have left.
  bool DeleteExpired(uint64_t cutoff, int limit, std::string* swept) {
    const std::string end = KeyOf(Table::kKeyByAge, resource_, cutoff);
    edit_->Scan(std::max(*swept, KeyOf(Table::kKeyByAge, resource_)), end,
                [&](const std::string& key, const std::string&) {
                  if (key.size() > end.size())
                    edit_->Put(KeyFor(key.substr(end.size())), std::nullopt);
                  edit_->Put(key, std::nullopt);
                  *swept = key;
                  return --limit > 0;
                });
    return limit == 0;
  }

 private:
  std::string KeyFor(const std::string& key) const {
    return KeyOf(Table::kRequestKey, resource_) + key;
  }

  template <typename Entry>
  void Store(const std::string& name, const Entry& entry) {
    edit_->Write(KeyFor(name), entry);
    edit_->Put(KeyOf(Table::kKeyByAge, resource_, edit_->time()) + name, "");
  }

  Edit* const edit_;
  const NameId resource_;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_REQUEST_KEYS_H_
