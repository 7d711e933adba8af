# SPDX-License-Identifier: Apache-2.0
# The code that the modules' guides show.

# The tests run the SQL of this page, and not a copy of it.
set(page ${PROJECT_SOURCE_DIR}/src/manual/start/first-request.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
file(READ ${page} text)
if(NOT text MATCHES "```cpp\n(.*)\nauto OpenAccount(.*)\nint main")
  message(FATAL_ERROR "${page} has no program with OpenAccount")
endif()
file(CONFIGURE OUTPUT page/first_request.h @ONLY
     CONTENT "#pragma once\n${CMAKE_MATCH_1}\ninline auto OpenAccount${CMAKE_MATCH_2}")
add_library(first_request INTERFACE)
target_include_directories(first_request SYSTEM INTERFACE ${CMAKE_CURRENT_BINARY_DIR}/page)

set(sources "")
set(deps trivet::trivet)
if(TARGET trivet_ring)
  list(APPEND sources ring_guide_test.cc)
endif()
if(TARGET trivet_txn)
  list(APPEND sources txn_guide_test.cc)
endif()
if(TARGET trivet_sqlite)
  list(APPEND sources lock_guide_test.cc)
  if(TARGET trivet_shards)
    list(APPEND sources shards_guide_test.cc)
  endif()
  if(TARGET trivet_elected)
    list(APPEND sources service_guide_test.cc trace_guide_test.cc)
    list(APPEND deps first_request)
  endif()
  if(TARGET trivet_cli_txn)
    list(APPEND sources lock_runbook_test.cc service_runbook_test.cc)
  endif()
  if(TARGET trivet_testkit)
    list(APPEND sources own_store.cc own_store_test.cc)
    list(APPEND deps trivet::testkit)
  endif()
endif()
if(sources)
  trivet_test(NAME guides_test SOURCES ${sources} DEPS ${deps})
endif()
if(sources MATCHES runbook)
  target_compile_definitions(guides_test
                             PRIVATE TRIVET_TOOL="$<TARGET_FILE:trivet_cli>")
  add_dependencies(guides_test trivet_cli)
endif()

if(TARGET trivet_testkit AND TARGET trivet_elected AND TARGET trivet_sqlite
   AND TARGET trivet_embed)
  trivet_test(NAME templates_test SOURCES templates_test.cc
              DEPS trivet::trivet trivet::testkit first_request)
endif()

# Alone, because it shows that these two components suffice.
if(TARGET trivet_sqlite)
  trivet_test(NAME one_store_test SOURCES one_store_test.cc DEPS trivet::locks trivet::sqlite)
endif()
find_package(spdlog CONFIG QUIET)
if(spdlog_FOUND)
  trivet_test(NAME logging_guide_test SOURCES logging_guide_test.cc
              DEPS trivet::host spdlog::spdlog)
  set_target_properties(logging_guide_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
else()
  message(STATUS "  not logging_guide_test: it needs spdlog")
endif()
