# SPDX-License-Identifier: Apache-2.0
trivet_cli_library(
  trivet_cli_shards
  SOURCES report_text.cc shards_command.cc
  DEPS trivet_cli_text trivet::shards
  PRIVATE_DEPS trivet::backends trivet::thread nlohmann_json::nlohmann_json)
target_sources(trivet_cli PRIVATE shards_arguments.cc)
target_compile_definitions(trivet_cli PRIVATE TRIVET_CLI_SHARDS)
target_link_libraries(trivet_cli PRIVATE trivet_cli_shards)
