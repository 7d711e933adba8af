# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME node
  SOURCES coordinator_client_over_grpc.cc node.cc
  PUBLIC_DEPS trivet::txn trivet::grpc trivet::thread)
