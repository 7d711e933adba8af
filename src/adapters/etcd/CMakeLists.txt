# SPDX-License-Identifier: Apache-2.0
# protoc runs at configure time, because clang-tidy and editors need its output.
set(made ${CMAKE_CURRENT_BINARY_DIR})
set(proto ${CMAKE_CURRENT_SOURCE_DIR}/etcd_messages.proto)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${proto})
file(MAKE_DIRECTORY ${made}/protoc)
execute_process(
  COMMAND ${Protobuf_PROTOC_EXECUTABLE} -I ${CMAKE_CURRENT_SOURCE_DIR}
          --cpp_out=${made}/protoc ${proto} COMMAND_ERROR_IS_FATAL ANY)
foreach(file etcd_messages.pb.h etcd_messages.pb.cc)
  file(COPY_FILE ${made}/protoc/${file} ${made}/${file} ONLY_IF_DIFFERENT)
endforeach()
set_source_files_properties(${made}/etcd_messages.pb.cc PROPERTIES COMPILE_OPTIONS
                                                                   -w)

trivet_library(
  NAME etcd
  SOURCES $<TARGET_OBJECTS:trivet_net>
          $<TARGET_OBJECTS:trivet_remote_log>
          etcd_calls.cc
          etcd_client.cc
          etcd_connector.cc
          etcd_fence.cc
          etcd_lease_pool.cc
          etcd_lock_backend.cc
          etcd_log_store.cc
          etcd_notifications.cc
          etcd_queue.cc
          etcd_settings.cc
          etcd_versioned_store.cc
          etcd_watches.cc
          ${made}/etcd_messages.pb.cc
  HEADERS adapters/etcd
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS absl::strings gRPC::grpc++ protobuf::libprotobuf)
target_include_directories(trivet_etcd SYSTEM PRIVATE ${made})
