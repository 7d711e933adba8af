# SPDX-License-Identifier: Apache-2.0
if(TARGET OpenSSL::SSL AND NOT TRIVET_WITH_OPENSSL STREQUAL "OFF")
  set(tls tls_openssl.cc)
  set(tls_deps OpenSSL::SSL OpenSSL::Crypto)
  set_property(GLOBAL APPEND PROPERTY TRIVET_DEBIAN_CLIENTS libssl-dev)
elseif(TRIVET_WITH_OPENSSL STREQUAL "ON")
  message(FATAL_ERROR "TRIVET_WITH_OPENSSL is ON, but OpenSSL 1.1.1 or newer "
                      "is not installed (Debian: libssl-dev)")
else()
  set(tls tls_absent.cc)
  set(tls_deps "")
  message(STATUS "trivet: no TLS to Redis or ZooKeeper: it needs OpenSSL")
endif()
set(tls_deps ${tls_deps} PARENT_SCOPE)

trivet_private_library(
  io SOURCES background_log.cc credentials.cc dialer.cc endpoint.cc
             name_lookup.cc poll_loop.cc primary_watch.cc socket.cc
  DEPS ${tls_deps})
# For the stores whose sockets are trivet's own.
trivet_private_library(stream SOURCES stream.cc ${tls} DEPS trivet::io ${tls_deps})
if(tls_deps)
  target_compile_definitions(trivet_stream INTERFACE TRIVET_HAS_OPENSSL)
  target_compile_definitions(trivet_io PRIVATE TRIVET_HAS_OPENSSL)
endif()
