# SPDX-License-Identifier: Apache-2.0
trivet_cli_library(
  trivet_cli_ring
  SOURCES member_row.cc members_file.cc members_json.cc members_lines.cc
          members_listing.cc members_nginx.cc members_srv.cc members_twemproxy.cc
          node_checker.cc ring_arcs.cc ring_command.cc ring_even.cc
          ring_json.cc ring_keys.cc ring_labels.cc ring_notes.cc ring_options.cc
          ring_report.cc ring_svg.cc ring_table.cc yaml_settings.cc
  DEPS trivet_cli_text trivet::ring
  PRIVATE_DEPS absl::flat_hash_map absl::flat_hash_set nlohmann_json::nlohmann_json)
target_sources(trivet_cli PRIVATE ring_arguments.cc)
target_compile_definitions(trivet_cli PRIVATE TRIVET_CLI_RING)
target_link_libraries(trivet_cli PRIVATE trivet_cli_ring)

find_path(TRIVET_YAML_INCLUDE_DIR yaml.h)
find_library(TRIVET_YAML_LIBRARY yaml)
if(TRIVET_YAML_INCLUDE_DIR AND TRIVET_YAML_LIBRARY)
  target_include_directories(trivet_cli_ring SYSTEM PRIVATE ${TRIVET_YAML_INCLUDE_DIR})
  target_link_libraries(trivet_cli_ring PRIVATE ${TRIVET_YAML_LIBRARY})
  target_compile_definitions(trivet_cli_ring PUBLIC TRIVET_CLI_YAML)
else()
  message(STATUS "trivet: without libyaml (Debian: libyaml-dev), the tool reads no nutcracker.yml")
endif()
