# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME node
  SOURCES node.cc
  HEADERS adapters/node
  PUBLIC_DEPS trivet::txn trivet::file trivet::grpc trivet::thread)
