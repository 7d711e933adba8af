# SPDX-License-Identifier: Apache-2.0
# What each ready-made part costs, beside the simplest thing that could replace it.
add_executable(parts_cost main.cc fences.cc lock_groups.cc lock_parts.cc logs.cc ring_parts.cc
                          roles.cc tool.cc ../locks/contest.cc)
trivet_compile_options(parts_cost)
target_include_directories(parts_cost PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_definitions(parts_cost PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
target_link_libraries(
  parts_cost PRIVATE trivet::backends trivet::elected trivet::etcd trivet::file trivet::inprocess
                     trivet::postgres trivet::prometheus trivet::quorum trivet::ring trivet::sqlite
                     trivet::thread trivet_test_servers PostgreSQL::PostgreSQL SQLite3::SQLite3)
add_dependencies(parts_cost trivet_cli)
