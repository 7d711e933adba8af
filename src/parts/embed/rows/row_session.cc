// SPDX-License-Identifier: Apache-2.0

#include "src/parts/embed/rows/row_session.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/guarded.h"
#include "src/internal/quoted.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/layout.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed {

absl::StatusOr<std::string> RowSession::Run(
    absl::FunctionRef<absl::StatusOr<std::string>(Rows&)> work,
    absl::StatusCode if_thrown) {
  rows_->clear();
  if (!edit_->ok()) return edit_->status();
  absl::StatusOr<std::string> result = internal::Guarded([&] {
    absl::StatusOr<std::string> returned = work(*this);
    has_returned_ = true;
    return returned;
  });
  if (!edit_->ok()) return edit_->status();
  if (!bad_key_.ok()) return bad_key_;
  if (!has_returned_) return absl::Status(if_thrown, result.status().message());
  return result;
}

void RowSession::LogException() const {
  if (has_returned_ || !edit_->ok()) return;
  core_->journal().Warn("work_threw",
                        "a callback threw an exception, so its transaction has "
                        "failed; its caller gets the exception's text");
}

std::optional<std::string> RowSession::Get(const std::string& key) {
  if (!Allows(key)) return std::nullopt;
  const std::optional<KeyValueStore::Value>& write = (*rows_)[key];
  return write.has_value() ? *write : edit_->Get(key);
}

void RowSession::Put(const std::string& key, std::string value) {
  if (Allows(key)) (*rows_)[key].emplace(std::move(value));
}

void RowSession::Delete(const std::string& key) {
  if (Allows(key)) (*rows_)[key].emplace(std::nullopt);
}

bool RowSession::Allows(const std::string& key) {
  if (key.empty() || key.size() > core_->key_size_max()) {
    bad_key_.Update(absl::InvalidArgumentError(absl::StrCat(
        "the key of row ", internal::Quoted(key, 24), " has ", key.size(),
        " bytes; it must have 1 to ", core_->key_size_max(),
        ", which is KeyValueStore::KeySizeMax()")));
  } else if (IsOwnKey(key) && !HasLocalPrefix(key)) {
    bad_key_.Update(absl::InvalidArgumentError(
        absl::StrCat("the key of row ", internal::Quoted(key, 24),
                     " starts with KeyValueStore::kReservedPrefix; put a "
                     "prefix of your own before such keys")));
  }
  return bad_key_.ok();
}

}  // namespace embed
TRIVET_NAMESPACE_END
}  // namespace trivet
