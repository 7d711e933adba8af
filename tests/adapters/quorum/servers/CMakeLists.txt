# SPDX-License-Identifier: Apache-2.0
# Over real members.
foreach(test conformance nemesis)
  trivet_test(NAME quorum_${test}_test SOURCES quorum_${test}_test.cc
              DEPS trivet::testkit trivet::quorum trivet::redis trivet::thread
                   trivet_test_servers
              LABELS servers TIMEOUT 300)
endforeach()
