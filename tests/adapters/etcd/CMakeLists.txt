# SPDX-License-Identifier: Apache-2.0
foreach(test cluster cluster_nemesis conformance hints lock_backend nemesis
             security)
  trivet_test(NAME etcd_${test}_test SOURCES etcd_${test}_test.cc
              DEPS trivet::testkit trivet::etcd trivet::thread absl::strings
                   trivet_test_servers
              LABELS servers TIMEOUT 300)
endforeach()

# Speaks as a server, in etcd's words.
trivet_test(NAME etcd_hostile_test SOURCES etcd_hostile_test.cc
            DEPS trivet::etcd absl::strings gRPC::grpc++ protobuf::libprotobuf
            LABELS servers)
# A shared library does not export the messages.
target_sources(etcd_hostile_test
               PRIVATE "$<FILTER:$<TARGET_OBJECTS:trivet_etcd>,INCLUDE,[.]pb[.]>")
target_include_directories(
  etcd_hostile_test SYSTEM
  PRIVATE $<TARGET_PROPERTY:trivet_etcd,BINARY_DIR>)
