# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME inprocess
  SOURCES inprocess_transport.cc
  PUBLIC_DEPS trivet::host)
