# SPDX-License-Identifier: Apache-2.0
# The project of `dev.sh demo`, which builds the shop as fast as it can. It is no
# model for your own project; examples/06_shop/CMakeLists.txt is.
cmake_minimum_required(VERSION 3.22)
project(demo LANGUAGES CXX)

# g++ compiles faster with -Og than with -O0, which emits every inline function.
set(CMAKE_BUILD_TYPE Release)
set(CMAKE_CXX_FLAGS_RELEASE "-Og -DNDEBUG -pipe -ffunction-sections -fdata-sections")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(--param=ggc-min-heapsize=500000)  # Collects less often.
endif()
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)

add_subdirectory(../.. trivet)
# The targets that trivet has imported are not visible in this folder.
find_package(absl CONFIG REQUIRED)
trivet_find_package(SQLite3)
find_package(Threads REQUIRED)

# Patterns of the source files that the shop never calls. The linker discards
# the unused functions that refer to them.
set(unused_sources
    "adapters/file/(file_versioned_store|register_record)"
    "parts/databases/(databases|database_probes|decision_rule|receipt_audit|recovery|survey)"
    "parts/locks/(partitions|process_slots)"
    "lock/leader_election"
    "ring/(batch|bounded_load|ring_diff|shared_ring)"
    "txn/(calls/call_machine|calls/coordinator_client|repair/)")
list(JOIN unused_sources "|" unused_sources)

# compile_together(NAME COMPONENT...)
# Compiles these components of trivet as one file, so that the compiler reads the
# headers and instantiates each template only once. The components must not
# share a file-local name.
function(compile_together name)
  add_library(${name} OBJECT)
  trivet_compile_options(${name})
  target_include_directories(${name} PUBLIC ${trivet_SOURCE_DIR}/include)
  list(TRANSFORM ARGN PREPEND trivet_)
  foreach(component IN LISTS ARGN)
    foreach(property SOURCE_DIR SOURCES INCLUDE_DIRECTORIES COMPILE_DEFINITIONS
                     LINK_LIBRARIES)
      get_property(${property} TARGET ${component} PROPERTY ${property})
    endforeach()
    list(TRANSFORM SOURCES PREPEND ${SOURCE_DIR}/)
    list(FILTER SOURCES EXCLUDE REGEX "/src/(${unused_sources})[^/]*$")
    list(FILTER LINK_LIBRARIES EXCLUDE REGEX "^trivet")
    target_sources(${name} PRIVATE ${SOURCES})
    target_include_directories(${name} PRIVATE ${INCLUDE_DIRECTORIES})
    target_compile_definitions(${name} PRIVATE ${COMPILE_DEFINITIONS})
    target_link_libraries(${name} PUBLIC ${LINK_LIBRARIES})
  endforeach()
endfunction()

# The second half and the shop together take about as long as the first half.
compile_together(first_half ring sqlite txn)
compile_together(second_half backends databases elected file host inprocess lock
                 locks memory roles thread)

set(shop ${trivet_SOURCE_DIR}/examples/06_shop)
file(GLOB shop_sources CONFIGURE_DEPENDS ${shop}/*.cc)
add_executable(shop ${shop_sources})
target_link_libraries(shop PRIVATE first_half second_half)
target_link_options(shop PRIVATE LINKER:--gc-sections)
include(${shop}/orders.cmake)
add_dependencies(shop shop_orders)
