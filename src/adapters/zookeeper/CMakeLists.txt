# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME zookeeper
  SOURCES $<TARGET_OBJECTS:trivet_io>
          $<TARGET_OBJECTS:trivet_stream>
          option_checks.cc
          session_life.cc
          zookeeper_client.cc
          zookeeper_connection.cc
          zookeeper_fence.cc
          zookeeper_leases.cc
          zookeeper_lock_backend.cc
          zookeeper_names.cc
          zookeeper_wire.cc
  HEADERS adapters/zookeeper
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::strings ${tls_deps})
