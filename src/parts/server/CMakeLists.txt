# SPDX-License-Identifier: Apache-2.0
# A Cluster or ReplicatedRows on the network of a Node.
trivet_library(
  NAME server
  SOURCES loop_thread.cc server.cc server_link.cc
  HEADERS server.h
  PUBLIC_DEPS trivet::cluster trivet::node trivet::replicas
  PRIVATE_DEPS absl::strings)
