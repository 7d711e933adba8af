# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME databases
  HEADERS adapters/databases
  SOURCES commit_spans.cc database.cc database_probes.cc database_set.cc
          database_transaction.cc databases.cc decision_format.cc
          decision_rule.cc decisions.cc
          receipt_audit.cc recovery.cc recovery_problems.cc
          resource/sql_markers.cc resource/sql_session.cc
          resource_calls.cc resource_waiter.cc run_transaction.cc
          statement_watch.cc survey.cc
          ../../adapters/databases/resource_database.cc
  PUBLIC_DEPS trivet::txn
  PRIVATE_DEPS absl::cleanup absl::cord)
