# SPDX-License-Identifier: Apache-2.0
foreach(subject access fence lock_backend pooler waits conformance nemesis)
  trivet_test(NAME postgres_${subject}_test SOURCES postgres_${subject}_test.cc
              DEPS trivet::testkit trivet::postgres trivet::thread
                   PostgreSQL::PostgreSQL trivet_test_servers
              LABELS servers TIMEOUT 300)
endforeach()
trivet_test(NAME postgres_hints_test
            SOURCES postgres_hints_test.cc postgres_reservation_test.cc
            DEPS trivet::testkit trivet::postgres trivet::thread
                 PostgreSQL::PostgreSQL trivet_test_servers
            LABELS servers TIMEOUT 300 TOGETHER PostgresReservationTest.*)
if(TARGET trivet_databases)
  trivet_test(NAME postgres_primary_test SOURCES postgres_primary_test.cc
              DEPS trivet::postgres trivet::databases PostgreSQL::PostgreSQL trivet_test_servers
              LABELS servers TIMEOUT 300)
endif()
