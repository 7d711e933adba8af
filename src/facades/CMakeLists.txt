# SPDX-License-Identifier: Apache-2.0
trivet_add_component(backends locks NEEDS lock)
trivet_add_component(elected NEEDS lock txn)
if(TARGET trivet_grpc)
  trivet_add_component(node NEEDS txn)
else()
  get_property(reason GLOBAL PROPERTY TRIVET_grpc_REASON)
  trivet_not_built(node "${reason}")
endif()
