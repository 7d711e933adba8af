# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME redis
  SOURCES redis_acquire_script.cc
          redis_choice.cc
          redis_client.cc
          redis_confirmations.cc
          redis_connection.cc
          redis_discovery.cc
          redis_fence.cc
          redis_find_held.cc
          redis_info.cc
          redis_keys.cc
          redis_lock_backend.cc
          redis_migration.cc
          redis_notifications.cc
          redis_replicas.cc
          redis_reply.cc
          redis_router.cc
          redis_scan.cc
          redis_scripts.cc
          redis_settings.cc
          redis_successor_watch.cc
          redis_takeover.cc
          redis_topology.cc
  PRIVATE_LIBRARIES io stream
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::strings absl::span hiredis::hiredis ${tls_deps})
