# SPDX-License-Identifier: Apache-2.0
set(deps trivet::testkit trivet::backends hiredis::hiredis trivet_test_servers)
trivet_test(
  NAME redis_servers_test
  SOURCES redis_groups.cc redis_conformance_test.cc redis_fence_test.cc
          redis_foreign_test.cc redis_groups_test.cc redis_hints_test.cc
          redis_leader_test.cc
          redis_lock_backend_test.cc redis_managed_test.cc
          redis_operations_test.cc redis_refusal_test.cc redis_retention_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300
  TOGETHER RedisCluster_* RedisLockBackend_* RedisLockBackendPlain_*
           RedisSentinel_* RedisTls_*)
trivet_test(
  NAME redis_nemesis_test
  SOURCES redis_groups.cc redis_groups_nemesis_test.cc redis_nemesis_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300 LONG *)
