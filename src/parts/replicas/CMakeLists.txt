# SPDX-License-Identifier: Apache-2.0
# Rows in several copies, on shards.
trivet_library(
  NAME replicas
  SOURCES call_machine.cc
          outbox.cc
          replica_node.cc
          replicated_rows.cc
          store/copy.cc
          store/copy_set.cc
          store/leader.cc
          store/link.cc
          store/local_registers.cc
          store/row_work.cc
          store/store_driver.cc
  HEADERS replicas.h
  PUBLIC_DEPS trivet::embed trivet::shards
  PRIVATE_DEPS trivet::thread absl::cord absl::int128 absl::strings)
