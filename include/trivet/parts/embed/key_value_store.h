// SPDX-License-Identifier: Apache-2.0
//
// KeyValueStore: the interface through which trivet uses your ordered store,
// such as RocksDB, LMDB or one table of SQLite. You implement three blocking
// methods: Get, Scan and WriteAndSync. The store needs no transactions of its
// own. Check your store with testing::KeyValueStoreSuite.
//
// Keys and values are any bytes, including zero bytes. Keys are ordered as by
// memcmp. trivet passes these sizes:
//
// * A key has 1 to KeySizeMax() bytes. The `first` of a Scan may have one byte
//   more, and is always less than `end`.
// * The `limit` of a Scan is 1 to kScanLimitMax.
// * A value may be empty. The largest value holds all rows that one request
//   writes, with that request's work and result. ReplicatedRows keeps values
//   under 2 MiB, but a Host or Cluster does not limit your rows. Accept at
//   least 16 MiB.
// * One WriteAndSync holds the writes of all waiting requests, so its size
//   grows with the load, and has no fixed limit. Accept at least 100,000 keys
//   and 64 MiB.
//
// A write that your store refuses for its size blocks all later writes, because
// trivet can only repeat it.
//
// The data may have only one user at a time: a Cluster, ReplicatedRows, Host,
// StoppedHost or Storage, or a call of RepairCluster. trivet refuses a second
// user of the same store object with kFailedPrecondition, but cannot tell that
// two objects have the same data. RocksDB prevents that by a file lock. With a
// store that can be opened twice, such as LMDB or SQLite, take such a lock
// yourself.
//
// Thread safety: trivet makes all calls from one thread of its own, one at a
// time. If a call throws an exception, trivet treats the call as failed.

#ifndef TRIVET_PARTS_EMBED_KEY_VALUE_STORE_H_
#define TRIVET_PARTS_EMBED_KEY_VALUE_STORE_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT KeyValueStore {
 public:
  using Value = std::optional<std::string>;  // nullopt means no entry.
  using Entries = std::vector<std::pair<std::string, std::string>>;
  using Writes = std::map<std::string, Value>;

  // trivet keeps its own entries in your store, under keys that start with this
  // prefix. A transaction that uses such a key fails. No UTF-8 text starts with
  // the prefix. trivet stores your data under your keys, and adds no prefix to
  // them.
  static constexpr std::string_view kReservedPrefix = "\xFFtrivet/";

  // The one part of the reserved keys that is yours. Keep rows about the node
  // itself under this prefix, such as its schema version. Whatever the
  // GroupRule says, trivet never moves, replicates or deletes such an entry of
  // the store. In a Cluster, use these rows in TransactAsync with the group "".
  // With ReplicatedRows, use them directly in the store.
  static constexpr std::string_view kLocalPrefix = "\xFFtrivet/~";

  // An entry with this key, and any value, marks the store as a backup. A Host,
  // Cluster or Storage refuses such a store until it is repaired, and a
  // ReplicatedRows treats the store as outdated. RocksDbStore::BackUp sets the
  // mark. If you back up a store of your own, write this entry into the copy.
  static constexpr std::string_view kBackupKey = "\xFFtrivet/\x7F";

  // The largest `limit` that trivet passes to Scan.
  static constexpr size_t kScanLimitMax = 256;

  virtual ~KeyValueStore() = default;

  // Returns the value of `key`. A missing key is nullopt, and not an error.
  virtual absl::StatusOr<Value> Get(const std::string& key) = 0;

  // Returns the entries with `first` <= key < `end`, in order. If there are
  // more than `limit`, returns the first `limit` of them. A range may cross any
  // prefixes, so RocksDB needs total_order_seek.
  virtual absl::StatusOr<Entries> Scan(const std::string& first,
                                       const std::string& end,
                                       size_t limit) = 0;

  // Sets each key to its value, or deletes it for nullopt. Deleting a missing
  // key is not an error. After a crash, the store must have either all of
  // `writes` or none of them. After OK, these writes and all earlier data of
  // the store must survive a power cut.
  //
  // After an error, the write may or may not have happened. trivet writes the
  // same keys again, at least once a second, until that succeeds. Reopen your
  // store in this method after each error, unless you know that it can go on.
  // LevelDB, for example, accepts further writes after a torn one, and loses
  // them at its next start. While the store is closed, Get and Scan must fail.
  virtual absl::Status WriteAndSync(const Writes& writes) = 0;

  // Returns the size of the longest key that the store accepts, in bytes. The
  // size must be at least 300. A transaction that uses a longer key fails. The
  // default is the limit of LMDB.
  virtual size_t KeySizeMax() const { return 511; }

  // Returns an error if the store's path no longer leads to the files that it
  // opened, as when a volume is mounted over its folder. trivet calls this
  // method before and after each write, and before it reports what it has read,
  // so the method should cost no more than one call of stat.
  //
  // An error is final: trivet writes nothing more, and fails all requests that
  // need the store, until you open the node again. A ReplicatedRows stops, and
  // a Host or Cluster reports the error in Health() and in
  // HostStatus::store_failed_for.
  virtual absl::Status CheckStoreMedium() const { return absl::OkStatus(); }

  // Returns an error if the store has found damage in its files, for example in
  // a background compaction. The node keeps using the store, and reports the
  // error in Health(). trivet calls this method often, so the method should
  // only return what the store already knows.
  virtual absl::Status CheckKnownDamage() const { return absl::OkStatus(); }
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_PARTS_EMBED_KEY_VALUE_STORE_H_
