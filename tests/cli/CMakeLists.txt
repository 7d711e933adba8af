# SPDX-License-Identifier: Apache-2.0
trivet_add_room(ring TARGETS trivet_cli_ring)
trivet_add_room(lock TARGETS trivet_cli_lock trivet_sqlite)
trivet_add_room(txn TARGETS trivet_cli_txn)
trivet_add_room(shards TARGETS trivet_cli_shards trivet_sqlite)
