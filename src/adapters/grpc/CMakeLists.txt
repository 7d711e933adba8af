# SPDX-License-Identifier: Apache-2.0
trivet_protoc(generated transport GRPC)
trivet_library(
  NAME grpc
  SOURCES $<TARGET_OBJECTS:trivet_net> grpc_peer.cc grpc_service.cc
          grpc_settings.cc grpc_transport.cc ${generated}
  HEADERS adapters/grpc
  PUBLIC_DEPS trivet::inprocess
  PRIVATE_DEPS absl::strings gRPC::grpc++ protobuf::libprotobuf)
target_include_directories(trivet_grpc SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
