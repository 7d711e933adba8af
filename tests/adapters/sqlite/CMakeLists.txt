# SPDX-License-Identifier: Apache-2.0
trivet_test(
  NAME sqlite_test QUICK
  SOURCES sqlite_fault_test.cc sqlite_fence_test.cc sqlite_lock_backend_test.cc
          sqlite_power_loss_test.cc sqlite_reboot_test.cc sqlite_sharing_test.cc
          sqlite_versioned_store_test.cc sqlite_waiting_test.cc
  DEPS trivet::sqlite trivet::thread SQLite3::SQLite3)

if(NOT TRIVET_ALL_TESTS)
  return()
endif()

# With the adapter's own objects: --wrap does not reach into a shared library.
trivet_test(NAME sqlite_system_test SOURCES sqlite_system_test.cc
            DEPS trivet::lock $<TARGET_NAME_IF_EXISTS:trivet_databases>
                 absl::strings SQLite3::SQLite3)
target_sources(sqlite_system_test PRIVATE $<TARGET_OBJECTS:trivet_sqlite>)
foreach(call faccessat fcntl ftruncate mmap pwrite)
  target_link_options(sqlite_system_test PRIVATE LINKER:--wrap=${call})
endforeach()

if(TARGET trivet_databases)
  trivet_test(NAME sqlite_database_test SOURCES sqlite_database_test.cc
              DEPS trivet::databases trivet::sqlite SQLite3::SQLite3)
  set(wraps LINKER:--wrap=statfs LINKER:--wrap=statx)
  trivet_test(NAME sqlite_location_test SOURCES sqlite_location_test.cc
              DEPS trivet::lock trivet::databases absl::strings SQLite3::SQLite3)
  target_sources(sqlite_location_test PRIVATE $<TARGET_OBJECTS:trivet_sqlite>)
  target_link_options(sqlite_location_test PRIVATE ${wraps})
  trivet_planted_tests(
    sqlite SqliteMutant
    SOURCES sqlite_location_test.cc
    BUGS Location:mount_unnoticed:AFileThatIsMountedAloneIsRefused
         Location:link_unnoticed:AFileWithASecondHardLinkIsRefused
         Location:network_unnoticed:AFileOnANetworkFileSystemIsRefused)
  if(TARGET sqlite_mutant_test)
    target_link_options(sqlite_mutant_test PRIVATE ${wraps})
  endif()
endif()

if(TARGET trivet_txn AND TARGET trivet_testkit)
  trivet_test(NAME sqlite_resource_test SOURCES sqlite_repair_test.cc sqlite_resource_test.cc
              sqlite_modes_test.cc sqlite_refusal_test.cc
              DEPS trivet::inprocess trivet::thread trivet::sqlite trivet::testkit SQLite3::SQLite3)
endif()

# The nemesis, without servers.
if(TARGET trivet_testkit AND TARGET trivet_thread)
  set(nemesis ${PROJECT_SOURCE_DIR}/tests/servers)
  trivet_test(
    NAME sqlite_nemesis_test
    SOURCES sqlite_nemesis_test.cc ${nemesis}/fake_dns.cc ${nemesis}/nemesis.cc
            ${nemesis}/nemesis_client.cc ${nemesis}/tcp_proxy.cc
    DEPS trivet::testkit trivet::lock trivet::sqlite trivet::thread
         absl::flat_hash_map SQLite3::SQLite3)
endif()
