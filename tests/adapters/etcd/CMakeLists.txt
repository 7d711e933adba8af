# SPDX-License-Identifier: Apache-2.0
set(deps trivet::testkit trivet::etcd trivet::thread absl::strings
         trivet_test_servers)
trivet_test(
  NAME etcd_servers_test
  SOURCES etcd_cluster_test.cc etcd_conformance_test.cc etcd_hints_test.cc
          etcd_lock_backend_test.cc etcd_proxy_test.cc etcd_security_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300
  TOGETHER EtcdLockBackend_* EtcdVersionedStore_* CasOverEtcd_* EtcdLogStore_*)
trivet_test(
  NAME etcd_nemesis_test
  SOURCES etcd_cluster_nemesis_test.cc etcd_nemesis_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300 LONG *)

# Speaks as a server, in etcd's words.
trivet_test(NAME etcd_hostile_test
            SOURCES etcd_hostile_test.cc etcd_keys_only_test.cc
                    etcd_login_probe_test.cc etcd_watch_order_test.cc
                    etcd_compactor_test.cc etcd_renewals_test.cc
            DEPS ${deps} gRPC::grpc++ protobuf::libprotobuf
            LABELS servers)
# A shared library does not export the messages.
target_sources(etcd_hostile_test
               PRIVATE "$<FILTER:$<TARGET_OBJECTS:trivet_etcd>,INCLUDE,[.]pb[.]>")
target_include_directories(
  etcd_hostile_test SYSTEM
  PRIVATE $<TARGET_PROPERTY:trivet_etcd,BINARY_DIR>)

if(TARGET trivet_etcd_mutants)
  add_executable(etcd_mutants etcd_login_probe_test.cc ../../mutants/planted_main.cc)
  target_include_directories(etcd_mutants PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_options(etcd_mutants PRIVATE ${TRIVET_TEST_OPTIONS})
  target_link_libraries(etcd_mutants PRIVATE trivet_etcd_mutants GTest::gmock)
  add_dependencies(servers etcd_mutants)
  add_test(NAME Mutant.etcd_login_skips_check
           COMMAND etcd_mutants etcd_login_skips_check
                   --gtest_filter=*.TheMajorityIsChosenWithoutAWarning)
  set_tests_properties(Mutant.etcd_login_skips_check PROPERTIES LABELS "servers;long" TIMEOUT 300)
endif()

if(TARGET trivet_embed)
  trivet_test(NAME etcd_on_a_host_test SOURCES etcd_on_a_host_test.cc
              DEPS ${deps} trivet::embed LABELS servers)
endif()
