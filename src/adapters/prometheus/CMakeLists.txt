# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME prometheus
  SOURCES lock_metrics.cc
  TXN_SOURCES txn_metrics.cc
  HEADERS adapters/prometheus
  PUBLIC_DEPS trivet::lock prometheus-cpp::core)
