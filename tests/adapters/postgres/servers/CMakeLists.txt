# SPDX-License-Identifier: Apache-2.0
set(deps trivet::testkit trivet::backends trivet::postgres trivet::thread PostgreSQL::PostgreSQL
         trivet_test_servers)
trivet_test(
  NAME postgres_servers_test
  SOURCES postgres_access_test.cc postgres_conformance_test.cc
          postgres_failover_test.cc postgres_fence_test.cc postgres_hints_test.cc
          postgres_lock_backend_test.cc postgres_pooler_test.cc
          postgres_reservation_test.cc postgres_waits_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300
  TOGETHER CasLockBackendOverPostgres_* PostgresLockBackend_* PostgresLogStore_*
           PostgresVersionedStore_* PostgresReservationTest.*)
if(TARGET trivet_databases)
  target_sources(postgres_servers_test PRIVATE postgres_primary_test.cc)
  trivet_test(
    NAME postgres_resource_test
    SOURCES postgres_refusal_test.cc postgres_resource_conformance_test.cc
            postgres_resource_test.cc
    DEPS ${deps} trivet::file trivet::inprocess
    LABELS servers TIMEOUT 300
    TOGETHER PostgresResource_*)
endif()
trivet_test(
  NAME postgres_nemesis_test
  SOURCES postgres_nemesis_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300 LONG *)
