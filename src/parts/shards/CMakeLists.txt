# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME shards
  SOURCES node/copy_machine.cc node/evictions.cc node/failing_copies.cc node/host_calls.cc
          node/membership.cc node/partial_opens.cc node/shard_leases.cc
          node/shard_machine.cc node/shard_machine_report.cc node/sickness.cc
          node/status_machine.cc node/table_exchange.cc node/table_queries.cc
          node/zone_machine.cc
          operator/acceptance.cc operator/cluster_view.cc
          operator/operator_calls.cc operator/recover_call.cc
          operator/recovery.cc operator/report.cc operator/stop_check.cc
          planner/absences.cc planner/keeper.cc planner/planner.cc
          planner/quotas.cc planner/zones.cc restore/answer_machine.cc
          restore/counter_machine.cc restore/floor_machine.cc
          restore/guard_machine.cc restore/record_machine.cc
          restore/restore_checks.cc shard_host.cc shard_node.cc shard_options.cc
          shard_router.cc table/cluster_format.cc table/node_format.cc
          table/shard_table.cc table/table_format.cc
  PUBLIC_DEPS trivet::ring trivet::lock
  PRIVATE_DEPS absl::function_ref absl::inlined_vector absl::int128
               absl::strings)
