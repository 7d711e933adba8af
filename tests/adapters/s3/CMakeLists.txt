# SPDX-License-Identifier: Apache-2.0
set(deps trivet::testkit trivet::backends trivet_test_servers)
trivet_test(NAME s3_mock_test DEPS ${deps}
            SOURCES s3_mock_test.cc s3_credentials_test.cc s3_time_test.cc)
trivet_test(
  NAME s3_servers_test
  SOURCES s3_conformance_test.cc s3_store_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300
  TOGETHER S3LockBackend_* S3VersionedStore_*)
trivet_test(
  NAME s3_nemesis_test
  SOURCES s3_nemesis_test.cc
  DEPS ${deps}
  LABELS servers TIMEOUT 300 LONG *)
