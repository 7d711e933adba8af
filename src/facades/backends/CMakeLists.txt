# SPDX-License-Identifier: Apache-2.0
# Links every store adapter that is built.
set(stores memory)
set(definitions "")
foreach(store sqlite redis zookeeper etcd postgres)
  if(TARGET trivet_${store})
    list(APPEND stores ${store})
    string(TOUPPER TRIVET_HAS_${store} definition)
    list(APPEND definitions ${definition})
  endif()
endforeach()
list(TRANSFORM stores PREPEND trivet::)
trivet_library(
  NAME backends
  SOURCES backend_url.cc holder.cc locked_worker.cc locks.cc
          open_lock_backend.cc open_versioned_store.cc
          stop_state.cc url_options.cc
  HEADERS adapters/backends
  PUBLIC_DEPS trivet::lock trivet::thread ${stores}
  PRIVATE_DEPS absl::cleanup absl::strings)
target_compile_definitions(trivet_backends PRIVATE ${definitions})
