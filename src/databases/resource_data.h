// SPDX-License-Identifier: Apache-2.0
//
// ResourceData: the data of one PostgresResource or SqliteResource, as
// `trivet txn` sees it. No call deposes the participant.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_DATABASES_RESOURCE_DATA_H_
#define TRIVET_SRC_DATABASES_RESOURCE_DATA_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/databases/sql_markers.h"
#include "trivet/config.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class ResourceData {
 public:
  struct Branch {
    TxnId id;
    std::optional<absl::Duration> age;
    std::optional<std::string> work;
  };

  virtual ~ResourceData() = default;

  virtual const std::string& participant() const = 0;
  virtual std::string place() const = 0;  // For people.

  // What this user may not read, if that can hide a loss.
  virtual std::string unread() const { return ""; }

  // Without an id if the participant has no row, or this user may not read it.
  virtual absl::StatusOr<Resource::Identity> Identify() = 0;

  virtual absl::StatusOr<std::vector<Branch>> ListPrepared() = 0;

  // Calls `use` within one transaction, unless the data has no markers that
  // this user may read.
  virtual absl::Status WithMarkers(
      bool may_write, absl::FunctionRef<absl::Status(SqlMarkers&)> use) = 0;

  // False if only the participant's own functions can finish a branch.
  virtual bool can_finish() const = 0;
  virtual absl::Status Finish(const TxnId& id, Decision decision) = 0;

  // Whether no other participant can use the data, and how to allow that.
  virtual bool is_exclusive() const = 0;
  virtual absl::Status Release() = 0;
};

using ResourceDataList = std::vector<std::unique_ptr<ResourceData>>;

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_DATABASES_RESOURCE_DATA_H_
