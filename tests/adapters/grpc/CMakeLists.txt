# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME grpc_test SOURCES grpc_security_test.cc grpc_suite_test.cc
                                   grpc_transport_test.cc
            DEPS trivet::grpc trivet::testkit trivet::thread gRPC::grpc++)
