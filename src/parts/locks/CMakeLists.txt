# SPDX-License-Identifier: Apache-2.0
# Locks without any store, for a program that opens its backend itself.
trivet_library(
  NAME locks
  SOURCES holder.cc locked_worker.cc locks.cc partitions.cc process_slots.cc
          shutdown.cc stop_state.cc
  PUBLIC_DEPS trivet::lock trivet::thread
  PRIVATE_DEPS absl::cleanup absl::strings)
