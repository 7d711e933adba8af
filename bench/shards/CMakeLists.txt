# SPDX-License-Identifier: Apache-2.0
add_executable(shards_cost main.cc ../locks/contest.cc)
target_link_libraries(shards_cost PRIVATE trivet_test_servers)
add_executable(shards_pause pause.cc ../locks/contest.cc)
foreach(program shards_cost shards_pause)
  trivet_compile_options(${program})
  target_include_directories(${program} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${program} PRIVATE trivet::shards trivet::backends trivet::file)
endforeach()
