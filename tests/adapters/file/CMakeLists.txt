# SPDX-License-Identifier: Apache-2.0
trivet_test_objects(test_memory_disk SOURCES memory_disk.cc DEPS trivet::host)
trivet_test(
  NAME file_test QUICK
  SOURCES crash_explorer.cc file_log_contract_test.cc file_log_crash_test.cc
          file_log_damage_test.cc file_log_fault_test.cc
          file_log_open_fault_test.cc file_log_posix_test.cc
          file_versioned_store_fault_test.cc file_versioned_store_test.cc
  DEPS test_memory_disk trivet::file
  TIMEOUT 600
  LONG FileLogDamage.EverySingleBitFlip*)

trivet_test(NAME file_log_mutant_test
            SOURCES file_log_mutant_test.cc crash_explorer.cc memory_disk.cc
            DEPS trivet_mutants
            LABELS mutant)
