# SPDX-License-Identifier: Apache-2.0
trivet_objects(io background_log.cc credentials.cc dialer.cc endpoint.cc
               name_lookup.cc poll_loop.cc socket.cc)
# For the stores whose sockets are trivet's own.
trivet_objects(stream stream.cc)
if(TARGET OpenSSL::SSL AND NOT TRIVET_WITH_OPENSSL STREQUAL "OFF")
  target_sources(trivet_stream PRIVATE tls_openssl.cc)
  target_compile_definitions(trivet_stream INTERFACE TRIVET_HAS_OPENSSL)
  target_compile_definitions(trivet_io PRIVATE TRIVET_HAS_OPENSSL)
  set(tls_deps OpenSSL::SSL OpenSSL::Crypto)
  set_property(GLOBAL APPEND PROPERTY TRIVET_DEBIAN_CLIENTS libssl-dev)
elseif(TRIVET_WITH_OPENSSL STREQUAL "ON")
  message(FATAL_ERROR "TRIVET_WITH_OPENSSL is ON, but OpenSSL 1.1.1 or newer "
                      "is not installed (Debian: libssl-dev)")
else()
  target_sources(trivet_stream PRIVATE tls_absent.cc)
  set(tls_deps "")
  message(STATUS "trivet: no TLS to Redis or ZooKeeper: it needs OpenSSL")
endif()
target_link_libraries(trivet_io PUBLIC ${tls_deps})
target_link_libraries(trivet_stream PUBLIC ${tls_deps})
set(tls_deps ${tls_deps} PARENT_SCOPE)
