# SPDX-License-Identifier: Apache-2.0
trivet_cli_library(
  trivet_cli_lock
  SOURCES child.cc guard.cc holders.cc jobs.cc lock_break.cc lock_reset.cc
          lock_run.cc lock_status.cc reporter.cc store.cc waiter.cc
  DEPS trivet_cli_text trivet::lock
  PRIVATE_DEPS trivet::backends trivet::thread absl::cleanup absl::strings
               nlohmann_json::nlohmann_json)
target_sources(trivet_cli PRIVATE lock_arguments.cc)
target_compile_definitions(trivet_cli PRIVATE TRIVET_CLI_LOCK)
target_link_libraries(trivet_cli PRIVATE trivet_cli_lock trivet::backends
                                         absl::strings)
