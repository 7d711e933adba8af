# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME kubernetes
  SOURCES kubernetes_kinds.cc kubernetes_open.cc
          kubernetes_session.cc
  PRIVATE_LIBRARIES io http_store
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS ${object_store_deps})
# It has only headers, so users of the installed library do not need it.
target_link_libraries(trivet_kubernetes
                      PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
