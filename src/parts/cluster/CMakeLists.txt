# SPDX-License-Identifier: Apache-2.0
# The ring above embed: groups of rows, and changes of nodes.
trivet_library(
  NAME cluster
  SOURCES change/change_driver.cc
          change/change_machine.cc
          change/reports.cc
          cluster.cc
          forward/forwarder.cc
          forward/try_server.cc
          group_calls.cc
          node_table.cc
          repair/commit_audit.cc
          repair/fencing_tokens.cc
          repair/membership.cc
          repair/prepared_branches.cc
          repair/repair_cluster.cc
          repair/report_text.cc
          repair/stopped_log.cc
          repair/stopped_node.cc
          store/group_work.cc
          store/keeper.cc
          store/mover.cc
          store/refusals.cc
          store/survey.cc
          store/throttle.cc
          store/tickets.cc
  HEADERS cluster.h
  PUBLIC_DEPS trivet::embed trivet::ring
  PRIVATE_DEPS absl::cleanup absl::cord absl::flat_hash_map absl::strings)
