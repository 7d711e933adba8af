# SPDX-License-Identifier: Apache-2.0
trivet_protoc(generated transport GRPC)
trivet_protoc(generated_calls coordinator GRPC)
if(tls_deps)
  set(own_certificate own_certificate_openssl.cc)
else()
  set(own_certificate own_certificate_absent.cc)
endif()
trivet_library(
  NAME grpc
  SOURCES full_sockets.cc grpc_call_service.cc grpc_caller.cc grpc_peer.cc grpc_service.cc
          grpc_settings.cc grpc_transport.cc listen_check.cc socket_file.cc
          ${own_certificate} ${generated} ${generated_calls}
  PRIVATE_LIBRARIES io
  PUBLIC_DEPS trivet::inprocess
  PRIVATE_DEPS absl::cleanup absl::strings gRPC::grpc++ protobuf::libprotobuf
               ${tls_deps})
trivet_report_grpc_mutexes(trivet_grpc)
target_include_directories(trivet_grpc SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
if(TRIVET_INSTALL)
  install(FILES coordinator.proto DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/trivet)
endif()
