# SPDX-License-Identifier: Apache-2.0
# Not components: each network store contains these objects.
add_library(trivet_net OBJECT EXCLUDE_FROM_ALL credentials.cc dialer.cc
            endpoint.cc name_lookup.cc poll_loop.cc socket.cc)
add_library(trivet_remote_log OBJECT EXCLUDE_FROM_ALL log_table.cc remote_log.cc)
# For the stores whose sockets are trivet's own.
add_library(trivet_stream OBJECT EXCLUDE_FROM_ALL stream.cc)
if(TARGET OpenSSL::SSL AND NOT TRIVET_WITH_OPENSSL STREQUAL "OFF")
  target_sources(trivet_stream PRIVATE tls_openssl.cc)
  target_compile_definitions(trivet_stream INTERFACE TRIVET_HAS_OPENSSL)
  set(left_out tls_absent.cc)
  set(tls_deps OpenSSL::SSL OpenSSL::Crypto)
  set_property(GLOBAL APPEND PROPERTY TRIVET_DEBIAN_CLIENTS libssl-dev)
elseif(TRIVET_WITH_OPENSSL STREQUAL "ON")
  message(FATAL_ERROR "TRIVET_WITH_OPENSSL is ON, but OpenSSL 1.1.1 or newer "
                      "is not installed (Debian: libssl-dev)")
else()
  target_sources(trivet_stream PRIVATE tls_absent.cc)
  set(left_out tls_openssl.cc)
  set(tls_deps "")
  message(STATUS "trivet: no TLS to Redis or ZooKeeper: it needs OpenSSL")
endif()
set_property(GLOBAL APPEND PROPERTY TRIVET_SOURCES_LEFT_OUT
                                    ${CMAKE_CURRENT_SOURCE_DIR}/${left_out})
target_link_libraries(trivet_stream PUBLIC ${tls_deps})
set(tls_deps ${tls_deps} PARENT_SCOPE)

foreach(target trivet_net trivet_remote_log trivet_stream)
  trivet_compile_options(${target})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${target} PRIVATE trivet::host)
  set_target_properties(${target} PROPERTIES CXX_VISIBILITY_PRESET hidden
                                             VISIBILITY_INLINES_HIDDEN ON
                                             POSITION_INDEPENDENT_CODE ON)
endforeach()
