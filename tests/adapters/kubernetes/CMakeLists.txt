# SPDX-License-Identifier: Apache-2.0
set(deps trivet::testkit trivet::backends trivet_test_servers)
trivet_test(NAME kubernetes_mock_test SOURCES kubernetes_mock_test.cc DEPS ${deps})
find_package(nlohmann_json CONFIG REQUIRED)
trivet_test(
  NAME kubernetes_servers_test
  SOURCES kubernetes_conformance_test.cc kubernetes_store_test.cc
  DEPS ${deps} nlohmann_json::nlohmann_json
  LABELS servers
  TOGETHER KubernetesLockBackend_* KubernetesVersionedStore_* KubernetesTest.*)
trivet_test(
  NAME kubernetes_long_test
  SOURCES kubernetes_nemesis_test.cc kubernetes_peers_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300 LONG *)

add_executable(leader ${PROJECT_SOURCE_DIR}/examples/13_kubernetes_leader/main.cc)
target_link_libraries(leader PRIVATE trivet::backends)
target_compile_definitions(kubernetes_long_test
                           PRIVATE TRIVET_LEADER="$<TARGET_FILE:leader>")
add_dependencies(kubernetes_long_test leader)
