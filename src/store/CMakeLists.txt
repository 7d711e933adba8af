# SPDX-License-Identifier: Apache-2.0
trivet_private_library(remote_log SOURCES log_table.cc remote_log.cc DEPS trivet::io)
trivet_library(NAME store SOURCES blocking_store.cc PUBLIC_DEPS trivet::host)

# For the stores over HTTP, which are built only if these libraries are there.
if(TARGET CURL::libcurl)
  trivet_private_library(http_store SOURCES ../io/http_client.cc object_session.cc
                         DEPS trivet::io CURL::libcurl ${tls_deps})
endif()
set(object_store_deps absl::cord absl::strings CURL::libcurl ${tls_deps} PARENT_SCOPE)
