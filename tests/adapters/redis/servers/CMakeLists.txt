# SPDX-License-Identifier: Apache-2.0
set(deps trivet::testkit trivet::backends hiredis::hiredis trivet_test_servers)
trivet_test(
  NAME redis_servers_test
  SOURCES redis_groups.cc redis_conformance_test.cc redis_fence_test.cc
          redis_foreign_test.cc redis_groups_test.cc redis_hints_test.cc
          redis_leader_test.cc
          redis_lock_backend_test.cc redis_managed_test.cc
          redis_operations_test.cc redis_refusal_test.cc redis_retention_test.cc
          redis_eviction_test.cc redis_takeover_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300
  TOGETHER RedisCluster_* RedisLockBackend_* RedisLockBackendPlain_*
           RedisSentinel_* RedisTls_*)
trivet_test(
  NAME redis_nemesis_test
  SOURCES redis_groups.cc redis_groups_nemesis_test.cc redis_nemesis_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300 LONG *)

if(NOT TARGET trivet_redis_mutants)
  return()
endif()
add_executable(redis_mutants redis_eviction_test.cc redis_groups.cc redis_takeover_test.cc
                             ../../../mutants/planted_main.cc)
target_include_directories(redis_mutants PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_options(redis_mutants PRIVATE ${TRIVET_TEST_OPTIONS})
target_link_libraries(redis_mutants PRIVATE trivet_redis_mutants GTest::gmock
                                            trivet_test_servers)
add_dependencies(servers redis_mutants)

function(trivet_redis_bug bug test)
  add_test(NAME Mutant.redis_${bug} COMMAND redis_mutants redis_${bug} --gtest_filter=*.${test}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(Mutant.redis_${bug} PROPERTIES LABELS "servers;long" TIMEOUT 300)
endfunction()
trivet_redis_bug(no_grace ASnapshotShowsTheEarlierServerAndRenewalsGoOn)
trivet_redis_bug(silent_witness AWitnessMakesEveryClientWaitAfterACrash)
trivet_redis_bug(readers_overlooked AWriterAtItsGateDoesNotOverlookForgottenReaders)
trivet_redis_bug(promotion_trusted APromotionBeginsOneWaitForAllClients)
trivet_redis_bug(stays_with_former_master AClientLeavesAFormerMasterWhoseAddressHasMoved)
trivet_redis_bug(snapshot_is_promotion AMasterThatRestartsFromASnapshotWaits)
trivet_redis_bug(allkeys_accepted APolicyThatEvictsAnyKeyIsRefused)
trivet_redis_bug(fence_has_no_end AHeldLockSurvivesAndIsStillSeen)
trivet_redis_bug(sweep_takes_held NoSweepTouchesTheFenceOfAnEvictedLease)
trivet_redis_bug(fence_not_released AReleaseInAMovingSlotEndsTheLeaseInBothKeys)
