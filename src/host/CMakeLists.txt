# SPDX-License-Identifier: Apache-2.0
# The interfaces that a host implements, and the small internals that more than
# one module uses. The process's log is here so that all components share one.
if(WIN32)
  set(random_library bcrypt)
endif()
trivet_library(
  NAME host
  HEADERS internal/call_hint.h internal/ending.h
  SOURCES event_log.cc monotonic_time.cc ../internal/crc32c.cc ../internal/random.cc
          ../internal/call_gate.cc ../internal/call_watch.cc
          ../internal/fork_generation.cc ../internal/simulated_process.cc
          ../internal/problem_log.cc ../internal/reservation.cc
          ../io/process_log.cc ../io/standard_error.cc
  PUBLIC_DEPS absl::any_invocable absl::core_headers absl::function_ref
              absl::status absl::statusor absl::time Threads::Threads
  PRIVATE_DEPS absl::strings ${random_library})

# Timers cannot be cancelled, and the log has a thread. Both would run unmapped
# code after a dlclose of a library or plug-in that contains trivet.
if(NOT WIN32 AND NOT APPLE)
  target_link_options(
    trivet_host PUBLIC
    "$<$<NOT:$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>>:LINKER:-z,nodelete>")
endif()
