# SPDX-License-Identifier: Apache-2.0
# Links every store adapter that is built.
set(stores memory)
set(definitions "")
foreach(store sqlite redis zookeeper etcd postgres mysql kubernetes s3)
  if(TARGET trivet_${store})
    list(APPEND stores ${store})
    string(TOUPPER TRIVET_HAS_${store} definition)
    list(APPEND definitions ${definition})
  endif()
endforeach()
if(TARGET trivet_txn)
  list(APPEND definitions TRIVET_HAS_TXN)
endif()
list(TRANSFORM stores PREPEND trivet::)
trivet_library(
  NAME backends
  SOURCES backend_url.cc built_in_stores.cc locks_from_url.cc
          misplaced_password.cc stores.cc url_options.cc
  PUBLIC_DEPS trivet::locks trivet::store ${stores}
  PRIVATE_DEPS absl::cleanup absl::strings)
target_compile_definitions(trivet_backends PRIVATE ${definitions})
