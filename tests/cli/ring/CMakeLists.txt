# SPDX-License-Identifier: Apache-2.0
find_package(nlohmann_json CONFIG REQUIRED)
trivet_test(
  NAME cli_ring_test
  SOURCES members_file_test.cc misread_test.cc ring_command_test.cc
          ring_svg_test.cc saved_files_test.cc text_test.cc whole_files_test.cc
  DEPS trivet_cli_ring nlohmann_json::nlohmann_json
  LONG MemberLimit.*)

add_test(NAME cli.ToolSpeaksToScripts
         COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/tool_test.sh
                 $<TARGET_FILE:trivet_cli> ${PROJECT_SOURCE_DIR}/src/manual/reference/tool.md)
set_tests_properties(cli.ToolSpeaksToScripts PROPERTIES LABELS unit COST 300)
trivet_tool_test(cli.ToolSpeaksToScripts trivet_cli)
