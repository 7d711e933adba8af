# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME grpc_test SOURCES grpc_security_test.cc grpc_suite_test.cc
                                   grpc_transport_test.cc moved_peer_test.cc
                                   socket_file_test.cc
            DEPS trivet::grpc trivet::testkit trivet::thread gRPC::grpc++)
if(TARGET OpenSSL::SSL AND NOT TRIVET_WITH_OPENSSL STREQUAL "OFF")
  target_sources(grpc_test PRIVATE own_certificate_test.cc)
endif()
