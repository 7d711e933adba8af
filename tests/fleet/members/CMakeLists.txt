# SPDX-License-Identifier: Apache-2.0
# Both tests/fleet and the project in tests/fleet/previous add this folder.
add_executable(lock_member lock_member.cc)
target_link_libraries(lock_member PRIVATE trivet::backends)
add_executable(role_member role_member.cc)
target_link_libraries(role_member PRIVATE trivet::elected trivet::node trivet::postgres
                                          trivet::sqlite)
foreach(member lock_member role_member)
  target_include_directories(${member} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/../../..)
endforeach()
