# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME node_test SOURCES node_test.cc DEPS trivet::node trivet::elected)
if(cxx_std_20 IN_LIST CMAKE_CXX_COMPILE_FEATURES)
  target_compile_features(node_test PRIVATE cxx_std_20)
  set_target_properties(node_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
endif()
if(TARGET OpenSSL::SSL AND NOT TRIVET_WITH_OPENSSL STREQUAL "OFF")
  target_compile_definitions(node_test PRIVATE TRIVET_HAS_OPENSSL)
endif()
trivet_add_room(servers TARGETS trivet_test_servers trivet_cli_txn trivet_etcd
                                trivet_postgres trivet_sqlite)
