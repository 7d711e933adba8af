# SPDX-License-Identifier: Apache-2.0
trivet_protoc(generated etcd_messages)
trivet_library(
  NAME etcd
  SOURCES etcd_calls.cc
          etcd_client.cc
          etcd_compactor.cc
          etcd_connector.cc
          etcd_errors.cc
          etcd_fence.cc
          etcd_lease_pool.cc
          etcd_lock_backend.cc
          etcd_log_store.cc
          etcd_notifications.cc
          etcd_operator.cc
          etcd_queue.cc
          etcd_renewals.cc
          etcd_settings.cc
          etcd_versioned_store.cc
          etcd_watches.cc
          ${generated}
  PRIVATE_LIBRARIES io remote_log
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::strings gRPC::grpc++ protobuf::libprotobuf ${tls_deps})
trivet_report_grpc_mutexes(trivet_etcd)
target_include_directories(trivet_etcd SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
