# SPDX-License-Identifier: Apache-2.0
# Over real members.
set(deps trivet::testkit trivet::quorum trivet::redis trivet::thread
         trivet_test_servers)
trivet_test(
  NAME quorum_conformance_test
  SOURCES quorum_conformance_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300
  TOGETHER QuorumOfRedis_* QuorumOfRedisWhereOneIsSilent_*)
trivet_test(
  NAME quorum_nemesis_test
  SOURCES quorum_nemesis_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300 LONG *)
