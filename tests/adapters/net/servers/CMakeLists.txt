# SPDX-License-Identifier: Apache-2.0
foreach(test connections_test credentials_test fenced_write_test)
  trivet_test(NAME ${test} SOURCES ${test}.cc
              DEPS trivet::backends trivet_test_servers hiredis::hiredis
                   PostgreSQL::PostgreSQL
              LABELS servers)
  add_dependencies(servers ${test})
endforeach()
