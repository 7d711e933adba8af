// SPDX-License-Identifier: Apache-2.0
//
// StatementWatch: remembers the first error that a database's StatusOfStatement
// has seen on the connection of an open branch, so that the commit fails even
// if the caller has ignored that error. The branch is found by its connection,
// because the caller may run its statements on any thread.
//
// Thread safety: thread-safe.

#ifndef TRIVET_SRC_PARTS_DATABASES_STATEMENT_WATCH_H_
#define TRIVET_SRC_PARTS_DATABASES_STATEMENT_WATCH_H_

#include "absl/status/status.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT StatementWatch {
 public:
  explicit StatementWatch(const void* connection);
  ~StatementWatch();

  StatementWatch(const StatementWatch&) = delete;
  StatementWatch& operator=(const StatementWatch&) = delete;

  // Passes `error` to the watches of `connection`, if there are any.
  static void Note(const void* connection, const absl::Status& error);

  absl::Status FirstError() const;

 private:
  const void* const connection_;
  absl::Status error_;  // The mutex of the list of all watches guards it.
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_DATABASES_STATEMENT_WATCH_H_
