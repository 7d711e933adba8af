# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME zookeeper
  SOURCES option_checks.cc
          password_reload.cc
          record_expiry.cc
          session_life.cc
          zookeeper_client.cc
          zookeeper_connection.cc
          zookeeper_errors.cc
          zookeeper_fence.cc
          zookeeper_leases.cc
          zookeeper_listing.cc
          zookeeper_lock_backend.cc
          zookeeper_names.cc
          zookeeper_records.cc
          zookeeper_sweeper.cc
          zookeeper_wire.cc
  PRIVATE_LIBRARIES io stream
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::strings ${tls_deps})
