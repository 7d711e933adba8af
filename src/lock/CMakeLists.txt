# SPDX-License-Identifier: Apache-2.0
# Leases with fencing tokens.
trivet_library(
  NAME lock
  HEADERS lock_client.h
  SOURCES client_access.cc
          client_log.cc
          fencing_token.cc
          grace_period.cc
          inspect_all.cc
          last_releases.cc
          leader_election.cc
          lease_group.cc
          lease_machine.cc
          lease_options.cc
          lease_session.cc
          lease_set.cc
          lease_table.cc
          lock_backend.cc
          lock_client.cc
          lock_client_modes.cc
          lock_queues.cc
          observation.cc
          running_work.cc
          cas/cas_lock_backend.cc
          cas/cas_observation.cc
          cas/cas_register.cc
          cas/cas_takeover.cc
          cas/cas_watch.cc
          jobs/job_exchange.cc
          jobs/job_names.cc
          jobs/job_record.cc
          jobs/once_machine.cc
          shared/convoy.cc
          shared/line_lookout.cc
          shared/shared_machine.cc
          shared/shared_machine_convoy.cc
          shared/shared_names.cc
          shared/slot_reader.cc
          shared/slot_sweep.cc
  PUBLIC_DEPS trivet::host absl::any_invocable
              absl::status absl::statusor absl::time
  PRIVATE_DEPS absl::cleanup absl::cord absl::flat_hash_map absl::strings)
