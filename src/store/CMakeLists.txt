# SPDX-License-Identifier: Apache-2.0
trivet_objects(remote_log log_table.cc remote_log.cc)
trivet_library(NAME store SOURCES blocking_store.cc PUBLIC_DEPS trivet::host)

# For the stores over HTTP, which are built only if these libraries are there.
trivet_objects(http_store ../io/http_client.cc object_session.cc)
if(TARGET CURL::libcurl)
  target_link_libraries(trivet_http_store PUBLIC CURL::libcurl ${tls_deps})
endif()
set(object_store_sources $<TARGET_OBJECTS:trivet_io>
                         $<TARGET_OBJECTS:trivet_http_store> PARENT_SCOPE)
set(object_store_deps absl::cord absl::strings CURL::libcurl ${tls_deps} PARENT_SCOPE)
