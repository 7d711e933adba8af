// SPDX-License-Identifier: Apache-2.0
//
// The public functions of trivet::rocksdb; see ../addresses.cc.

#include "trivet/adapters/rocksdb/rocksdb_store.h"

ADDRESS(RocksDbStore::BackUp);
ADDRESS(RocksDbStore::CheckKnownDamage);
ADDRESS(RocksDbStore::CheckStoreMedium);
ADDRESS(RocksDbStore::Get);
ADDRESS(RocksDbStore::KeySizeMax);
ADDRESS(RocksDbStore::Open);
ADDRESS(RocksDbStore::Scan);
ADDRESS(RocksDbStore::Use);
ADDRESS(RocksDbStore::VerifyBackup);
ADDRESS(RocksDbStore::WriteAndSync);
