// SPDX-License-Identifier: Apache-2.0
//
// RowSession: the Rows object that the user's callback gets for one run. The
// session records the rows that the callback reads or writes, without changing
// the store.
//
// Thread safety: only the journal's thread may use it.

#ifndef TRIVET_SRC_PARTS_EMBED_ROWS_ROW_SESSION_H_
#define TRIVET_SRC_PARTS_EMBED_ROWS_ROW_SESSION_H_

#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/parts/embed/core.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/config.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

class TRIVET_EXPORT RowSession final : public Rows {
 public:
  RowSession(Core* core, Edit* edit, const TxnContext* context,
             TouchedRows* rows)
      : core_(core), edit_(edit), context_(context), rows_(rows) {}

  // Clears the rows recorded by any earlier run, and then runs the callback. An
  // exception becomes an error with the code `if_thrown`.
  absl::StatusOr<std::string> Run(
      absl::FunctionRef<absl::StatusOr<std::string>(Rows&)> work,
      absl::StatusCode if_thrown);

  // Logs a warning if the callback threw an exception in the last Run. Do not
  // call this method if the callback has read a locked row, because that row's
  // stale value may have caused the exception.
  void LogException() const;

  std::optional<std::string> Get(const std::string& key) override;
  void Put(const std::string& key, std::string value) override;
  void Delete(const std::string& key) override;
  const TxnContext& context() const override { return *context_; }

  // A Cluster locks and writes some of trivet's reserved keys as if they were
  // rows. Get and Put reject reserved keys, so the Cluster uses the following
  // methods instead.
  Edit* edit() const { return edit_; }
  TouchedRows& touched() const { return *rows_; }
  void Refuse(const absl::Status& bad_key) { bad_key_.Update(bad_key); }

 private:
  bool Allows(const std::string& key);

  Core* const core_;
  Edit* const edit_;
  const TxnContext* const context_;
  TouchedRows* const rows_;
  absl::Status bad_key_;
  bool has_returned_ = false;
};

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_PARTS_EMBED_ROWS_ROW_SESSION_H_
