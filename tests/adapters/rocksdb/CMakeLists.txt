# SPDX-License-Identifier: Apache-2.0
# These tests stay out of `check tsan`, because RocksDB is not instrumented.
trivet_test(
  NAME rocksdb_test
  SOURCES rocksdb_conformance_test.cc rocksdb_disk_test.cc rocksdb_folder_test.cc
          rocksdb_golden_test.cc rocksdb_options_test.cc simulated_disk.cc
          rocksdb_backup_test.cc rocksdb_damage_test.cc rocksdb_space_test.cc
  DEPS trivet::rocksdb trivet::testkit
  TIMEOUT 300
  LONG *.ThousandsOfPowerCutsAreHarmless)

# A program of its own, because it must enter its namespaces before any thread starts.
trivet_test(NAME rocksdb_mount_test SOURCES rocksdb_mount_test.cc DEPS trivet::rocksdb)

# A recent RocksDB needs C++20, which the precompiled header is not.
set_target_properties(rocksdb_test rocksdb_mount_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)

# A user's program links and runs without RocksDB's type information, which a release
# build of RocksDB lacks. UBSan's check of virtual calls would need that information.
add_library(rocksdb_user OBJECT ${PROJECT_SOURCE_DIR}/tests/packaging/stranger/use_rocksdb.cc)
trivet_compile_options(rocksdb_user)
target_compile_options(rocksdb_user PRIVATE ${TRIVET_TEST_OPTIONS} -fno-sanitize=vptr -fno-lto)
target_link_libraries(rocksdb_user PRIVATE trivet::rocksdb)
set(script ${CMAKE_CURRENT_SOURCE_DIR}/without_rtti.sh)
add_custom_command(OUTPUT without_rtti.o
                   COMMAND sh ${script} $<TARGET_OBJECTS:rocksdb_user> without_rtti.o
                   DEPENDS ${script} rocksdb_user $<TARGET_OBJECTS:rocksdb_user> VERBATIM)
add_executable(rocksdb_without_rtti without_rtti.o)
set_target_properties(rocksdb_without_rtti PROPERTIES LINKER_LANGUAGE CXX)
target_link_libraries(rocksdb_without_rtti PRIVATE trivet::rocksdb)
add_dependencies(sanitized rocksdb_without_rtti)
add_test(NAME RocksDb.NeedsNoRtti COMMAND rocksdb_without_rtti)
set_tests_properties(RocksDb.NeedsNoRtti PROPERTIES LABELS unit)
