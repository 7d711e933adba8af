// SPDX-License-Identifier: Apache-2.0
// must not compile: marked 'override'
//
// A PrepareOnce that takes only a key and work would store no refusal.

#ifndef TRIVET_CONTROL
#include <string>
#endif

#include "absl/functional/any_invocable.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

class Accounts : public trivet::Resource {
 public:
#ifdef TRIVET_CONTROL
  void PrepareOnce(const trivet::TxnId& id, KeyedWork request,
                   absl::AnyInvocable<void(trivet::Vote) &&> done) override;
#else
  void PrepareOnce(const trivet::TxnId& id, std::string key, std::string work,
                   absl::AnyInvocable<void(trivet::Vote) &&> done) override;
#endif
};
