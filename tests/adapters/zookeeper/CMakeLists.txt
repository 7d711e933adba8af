# SPDX-License-Identifier: Apache-2.0
# What needs no server. The rest stands in servers/.
trivet_test(
  NAME zookeeper_test
  SOURCES toy_zookeeper.cc zookeeper_connection_test.cc
          zookeeper_find_held_test.cc
          zookeeper_history_test.cc zookeeper_leases_test.cc
          zookeeper_nonsense_test.cc zookeeper_records_test.cc
          zookeeper_session_test.cc zookeeper_waiters_test.cc
  DEPS trivet::zookeeper absl::str_format
  LONG ZooKeeperHistoryTest.*)
trivet_planted_tests(
  zookeeper ZooKeeperMutant
  SOURCES toy_zookeeper.cc zookeeper_connection_test.cc zookeeper_leases_test.cc
          zookeeper_records_test.cc zookeeper_session_test.cc
  DEPS absl::str_format
  BUGS Session:ends_under_holder:ADeniedReleaseEndsNoSessionThatAHolderNeeds
       Session:trusts_raised_timeout:ASessionNeverOutgrowsItsFirstTimeout
       Session:shortened_unnoticed:AGrantThatOutlastsItsSessionIsRevokedAtOnce
       Session:revoked_entry_goes:ARevokedLeaseKeepsItsEntryUntilItsGrantEnds
       Clock:clock_stands_still:TheClockCountsFromTheDateOfAnEntry
       Grant:entry_ends_with_ttl:NoSecondHolderDuringALongerGrant
       Record:any_lease_id:ALateReleaseSparesTheNextRecord
       Record:expiry_ignores_renewal:ARecordThatIsRenewedDuringItsExpiryStays)
trivet_add_room(servers TARGETS trivet_testkit trivet_thread
                                trivet_test_servers)
