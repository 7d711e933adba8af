// SPDX-License-Identifier: Apache-2.0
//
// The public functions of trivet::embed; see ../addresses.cc.

#include "trivet/embed/host.h"
#include "trivet/embed/key_value_store.h"
#include "trivet/embed/polled_executor.h"
#include "trivet/embed/rows.h"
#include "trivet/embed/stopped_host.h"
#include "trivet/embed/storage.h"

ADDRESS(embed::Host::Deliver);
ADDRESS(embed::Host::Health);
ADDRESS(embed::Host::LookUpAsync);
ADDRESS(embed::Host::Open);
ADDRESS(embed::Host::Poll);
ADDRESS(embed::Host::RunOnceAsync);
ADDRESS(embed::Host::RunOnceWithAsync);
ADDRESS(embed::Host::RunOnceWithOrErrorAsync);
ADDRESS(embed::Host::Status);
ADDRESS(embed::Host::StopAsync);
ADDRESS(embed::Host::TransactAsync);
ADDRESS(embed::Host::executor);
ADDRESS(embed::Host::fd);
ADDRESS(embed::Host::locks);
ADDRESS(embed::KeyValueStore::CheckKnownDamage);
ADDRESS(embed::KeyValueStore::CheckStoreMedium);
ADDRESS(embed::KeyValueStore::Get);
ADDRESS(embed::KeyValueStore::KeySizeMax);
ADDRESS(embed::KeyValueStore::Scan);
ADDRESS(embed::KeyValueStore::WriteAndSync);
ADDRESS(embed::PolledExecutor::ClockName);
ADDRESS(embed::PolledExecutor::Create);
ADDRESS(embed::PolledExecutor::MayBlock);
ADDRESS(embed::PolledExecutor::Now);
ADDRESS(embed::PolledExecutor::Poll);
ADDRESS(embed::PolledExecutor::Post);
ADDRESS(embed::PolledExecutor::PostAt);
ADDRESS(embed::PolledExecutor::fd);
ADDRESS(embed::Rows::Delete);
ADDRESS(embed::Rows::Get);
ADDRESS(embed::Rows::Put);
ADDRESS(embed::Rows::context);
ADDRESS(embed::StoppedHost::ForgetLockNodes);
ADDRESS(embed::StoppedHost::Open);
ADDRESS(embed::StoppedHost::roles);
ADDRESS(embed::Storage::Health);
ADDRESS(embed::Storage::NewLog);
ADDRESS(embed::Storage::NewRegisters);
ADDRESS(embed::Storage::NewResource);
ADDRESS(embed::Storage::Open);
ADDRESS(embed::Storage::Transact);
ADDRESS(embed::Storage::TransactAsync);
