# SPDX-License-Identifier: Apache-2.0
if(TARGET trivet_shards)
  set(shard_sources shard_metrics.cc)
  set(shard_deps trivet::shards)
endif()
trivet_library(
  NAME prometheus
  SOURCES lock_metrics.cc ${shard_sources}
  TXN_SOURCES txn_metrics.cc
  PUBLIC_DEPS trivet::lock ${shard_deps} prometheus-cpp::core)
