# SPDX-License-Identifier: Apache-2.0
trivet_cli_library(
  trivet_cli_ring
  SOURCES member_row.cc members_file.cc members_json.cc members_lines.cc
          members_nginx.cc node_checker.cc ring_arcs.cc ring_command.cc
          ring_json.cc ring_keys.cc ring_labels.cc ring_notes.cc ring_options.cc
          ring_report.cc ring_svg.cc ring_table.cc
  DEPS trivet_cli_text trivet::ring
  PRIVATE_DEPS nlohmann_json::nlohmann_json)
target_sources(trivet_cli PRIVATE ring_arguments.cc)
target_compile_definitions(trivet_cli PRIVATE TRIVET_CLI_RING)
target_link_libraries(trivet_cli PRIVATE trivet_cli_ring)
