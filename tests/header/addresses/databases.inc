// SPDX-License-Identifier: Apache-2.0
//
// The public functions of trivet::databases; see ../addresses.cc.

#include "trivet/adapters/databases/database.h"
#include "trivet/adapters/databases/databases.h"
#include "trivet/adapters/databases/resource_database.h"
#include "trivet/adapters/databases/sql_session.h"

ADDRESS(Database::CheckDecisionTable);
ADDRESS(Database::CountMovesWithoutGeneration);
ADDRESS(Database::EnsureId);
ADDRESS(Database::Expire);
ADDRESS(Database::FindLostReceipts);
ADDRESS(Database::Finish);
ADDRESS(Database::FinishBranchBatch);
ADDRESS(Database::Forget);
ADDRESS(Database::HasRowOutlivedADay);
ADDRESS(Database::InternalResourceCalls);
ADDRESS(Database::KeepDecision);
ADDRESS(Database::ListPrepared);
ADDRESS(Database::ListRefusedChecks);
ADDRESS(Database::MarkFinished);
ADDRESS(Database::ReadCommitsAfter);
ADDRESS(Database::ReadDecisionBatch);
ADDRESS(Database::ReadDecisions);
ADDRESS(Database::ReadGeneration);
ADDRESS(Database::ReadServerRun);
ADDRESS(Database::SetRowRetention);
ADDRESS(Database::Settle);
ADDRESS(Database::SettleDecisionBatch);
ADDRESS(Database::can_decide);
ADDRESS(Database::can_prepare);
ADDRESS(Database::decision_table_id);
ADDRESS(Database::display_name);
ADDRESS(Database::generation);
ADDRESS(Database::id);
ADDRESS(DatabaseBranch::AwaitBegin);
ADDRESS(DatabaseBranch::AwaitFinish);
ADDRESS(DatabaseBranch::AwaitPrepare);
ADDRESS(DatabaseBranch::CommitWithDecision);
ADDRESS(DatabaseBranch::CommitWithoutDecision);
ADDRESS(DatabaseBranch::InspectAfterFunction);
ADDRESS(DatabaseBranch::RollBack);
ADDRESS(DatabaseBranch::StartFinish);
ADDRESS(DatabaseBranch::StartPrepare);
ADDRESS(DatabaseTransaction::BeginAll);
ADDRESS(DatabaseTransaction::Commit);
ADDRESS(DatabaseTransaction::CommitOrError);
ADDRESS(DatabaseTransaction::Join);
ADDRESS(DatabaseTransaction::id);
ADDRESS(Databases::Counters);
ADDRESS(Databases::Health);
ADDRESS(Databases::Lost);
ADDRESS(Databases::OutcomeOf);
ADDRESS(Databases::Recover);
ADDRESS(Databases::Status);
ADDRESS(Databases::Stuck);
ADDRESS(ResourceDatabase::Add);
ADDRESS(ResourceDatabase::AllowInLog);
ADDRESS(ResourceDatabase::EnsureId);
ADDRESS(ResourceDatabase::Finish);
ADDRESS(ResourceDatabase::InternalResourceCalls);
ADDRESS(ResourceDatabase::ListPrepared);
ADDRESS(ResourceDatabase::can_prepare);
ADDRESS(ResourceDatabase::id);
ADDRESS(SqlSession::Run);
ADDRESS(SqlSession::RunForOneRow);
ADDRESS(SqlSession::context);
ADDRESS(SqlSession::status);
ADDRESS(SqlValue::Blob);
ADDRESS(SqlValue::Numeric);
ADDRESS(SqlValue::is_null);
