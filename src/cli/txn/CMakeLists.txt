# SPDX-License-Identifier: Apache-2.0
trivet_cli_library(
  trivet_cli_txn
  SOURCES database_source.cc tool_log.cc txn_command.cc txn_copies.cc
          txn_moves.cc txn_output.cc txn_source.cc
  DEPS trivet_cli_text trivet::databases
  PRIVATE_DEPS trivet::backends trivet::file nlohmann_json::nlohmann_json)
target_sources(trivet_cli PRIVATE txn_arguments.cc)
target_compile_definitions(trivet_cli PRIVATE TRIVET_CLI_TXN)
target_link_libraries(trivet_cli PRIVATE trivet_cli_txn)
