# SPDX-License-Identifier: Apache-2.0
foreach(subject lock_backend hints fence foreign conformance nemesis refusal
                retention)
  trivet_test(NAME redis_${subject}_test SOURCES redis_${subject}_test.cc
              DEPS trivet::testkit trivet::redis trivet::thread
                   hiredis::hiredis trivet_test_servers
              LABELS servers TIMEOUT 300)
endforeach()

trivet_test_objects(test_redis_groups SOURCES redis_groups.cc
                    DEPS trivet::redis hiredis::hiredis)
foreach(test redis_groups_test redis_operations_test redis_groups_nemesis_test)
  trivet_test(NAME ${test} SOURCES ${test}.cc
              DEPS test_redis_groups trivet::testkit trivet::backends
                   trivet_test_servers
              LABELS servers TIMEOUT 300)
endforeach()
