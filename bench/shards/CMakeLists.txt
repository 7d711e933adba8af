# SPDX-License-Identifier: Apache-2.0
add_executable(shards_cost main.cc ../locks/contest.cc)
trivet_compile_options(shards_cost)
target_include_directories(shards_cost PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(shards_cost PRIVATE trivet::shards trivet::backends
                                          trivet_test_servers)
