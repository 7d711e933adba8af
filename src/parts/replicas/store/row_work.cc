// SPDX-License-Identifier: Apache-2.0

#include "src/parts/replicas/store/row_work.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/argument_checks.h"
#include "src/internal/bytes.h"
#include "src/internal/crc32c.h"
#include "src/internal/guarded.h"
#include "src/internal/quoted.h"
#include "src/internal/status.h"
#include "src/parts/embed/journal/edit.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/replicas/entries.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/replicas/store/context.h"
#include "src/parts/shards/table/key_hash.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/txn/transaction.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace embed::replicas {
namespace {

using Code = absl::StatusCode;

Reply ReplyOfRefusal(Code code, std::string reason) {
  Reply reply = {0, Code::kFailedPrecondition, std::move(reason)};
  reply.refusal_code = code;
  return reply;
}

Reply ReplyOfRepeat(const Receipt& first) {
  if (!first.is_refusal) return {0, Code::kOk, first.text};
  Reply reply = ReplyOfRefusal(first.refusal_code, first.text);
  reply.is_repeated_refusal = true;
  return reply;
}

}  // namespace

// A Session is the Rows object for one run of the user's handler. It buffers
// the handler's writes, so that a rejected request changes no row.
class BatchBuilder::Session final : public Rows {
 public:
  Session(const BatchBuilder* batch, const Request* request, Edit* edit)
      : batch_(*batch), request_(*request), edit_(*edit) {
    context_.key = request->key;
  }

  std::optional<std::string> Get(const std::string& key) override {
    if (!Allows(key)) return std::nullopt;
    const auto own = writes.find(kRow + key);
    if (own != writes.end()) return own->second;
    Gate& gate = *batch_.context_.gate;
    const absl::Duration began = gate.TurnTime();
    KeyValueStore::Value value = batch_.Get(kRow + key, edit_);
    read_time += gate.TurnTime() - began;
    return value;
  }
  void Put(const std::string& key, std::string value) override {
    if (Allows(key)) writes[kRow + key] = std::move(value);
  }
  void Delete(const std::string& key) override {
    if (Allows(key)) writes[kRow + key] = std::nullopt;
  }
  const TxnContext& context() const override { return context_; }

  KeyValueStore::Writes writes;
  absl::Status misuse;
  absl::Duration read_time;

 private:
  bool Allows(const std::string& key) {
    misuse.Update(internal::CheckSize("a row's key", key, 1, kRowKeyBytesMax));
    const std::string_view group = batch_.context_.settings.groups.GroupOf(key);
    if (group != request_.group) {
      misuse.Update(absl::InvalidArgumentError(absl::StrCat(
          "the work for group ", internal::Quoted(request_.group), " uses row ",
          internal::Quoted(key), ", which is in group ",
          internal::Quoted(group), "; a request can use only one group")));
    }
    return misuse.ok();
  }

  const BatchBuilder& batch_;
  const Request& request_;
  Edit& edit_;
  TxnContext context_;
};

KeyValueStore::Value BatchBuilder::Get(const std::string& key,
                                       Edit& edit) const {
  const auto found = writes_.find(key);
  return found != writes_.end() ? found->second : edit.Get(prefix_ + key);
}

Reply BatchBuilder::Run(const Request& request) {
  Edit edit = context_.BeginReads();
  Reply reply = {0, Code::kUnavailable, "the leader has no such request"};
  if (request.verb == Request::Verb::kRun) reply = RunOnce(request, edit);
  if (request.verb == Request::Verb::kRead) reply = RunWork(request, edit);
  if (request.verb == Request::Verb::kList) reply = List(request, edit);
  if (!context_.EndReads(edit)) {
    context_.gate->NoteWrite(request.group, context_.settings.self,
                             edit.status());
    reply = {0, Code::kUnavailable, std::string(edit.status().message())};
  }
  reply.call = request.call;
  return reply;
}

Reply BatchBuilder::RunOnce(const Request& request, Edit& edit) {
  const std::string key = absl::StrCat(
      kReceipt, internal::ToBigEndian(internal::KeyHash(request.group), 8),
      internal::ToBigEndian(internal::Crc32c(request.group), 4), request.key);
  const uint64_t work_hash = internal::KeyHash(request.work);
  // R7: a repeated request gets its stored outcome, and does not run again.
  if (const KeyValueStore::Value stored = Get(key, edit)) {
    const std::optional<Receipt> first = Unseal<Receipt>(*stored, key);
    if (!first.has_value()) edit.FailAsUndecodable(prefix_ + key, *stored);
    if (!first.has_value() || first->work_hash != work_hash)
      return {0, Code::kAlreadyExists,
              "the key was used for other work in this group, which may have "
              "committed; repeat a request with exactly the same work, and use "
              "a new key only for a different request"};
    return ReplyOfRepeat(*first);
  }
  Reply reply = RunWork(request, edit);
  if (reply.code == Code::kUnavailable) return reply;
  std::string receipt = Seal(Receipt{work_hash, reply.code != Code::kOk,
                                     reply.text, reply.refusal_code},
                             key);
  bytes_ += 2 * key.size() + receipt.size();
  writes_[key] = std::move(receipt);
  receipts_.push_back(key);
  return reply;
}

Reply BatchBuilder::RunWork(const Request& request, Edit& edit) {
  constexpr size_t kBytesOfEachWrite = 7;
  constexpr size_t kMessageBytesMax = 4096;
  Session rows(this, &request, &edit);
  bool has_returned = false;
  const absl::Duration began = context_.gate->TurnTime();
  absl::StatusOr<std::string> result = internal::Guarded([&] {
    absl::StatusOr<std::string> returned =
        context_.settings.work(rows, request.work);
    has_returned = true;
    return returned;
  });
  context_.handler_time += context_.gate->TurnTime() - began - rows.read_time;
  if (!edit.ok()) return {0, Code::kUnavailable, ""};
  // The log omits the exception's text, because that text may quote a request.
  if (!has_returned) {
    context_.gate->Warn("work_threw",
                        "the handler threw an exception, so its request is "
                        "rejected; the caller gets the exception's text");
    result = absl::FailedPreconditionError(result.status().message());
  }
  if (!rows.misuse.ok()) result = rows.misuse;
  if (!result.ok()) {
    std::string reason(result.status().message().substr(0, kMessageBytesMax));
    if (internal::IsRetriedHandlerError(result.status()))
      return {0, Code::kUnavailable, std::move(reason)};
    return ReplyOfRefusal(result.status().code(), std::move(reason));
  }
  if (request.verb == Request::Verb::kRead && !rows.writes.empty())
    return ReplyOfRefusal(
        Code::kInvalidArgument,
        "the work of ReadAsync writes a row; use CommitAsync");
  size_t bytes = 0;
  for (const auto& write : rows.writes) {
    const KeyValueStore::Value& value = write.second;
    bytes += kBytesOfEachWrite + write.first.size() +
             (value.has_value() ? value->size() : 0);
  }
  if (bytes + result->size() > kRequestBytesMax) {
    return ReplyOfRefusal(
        Code::kInvalidArgument,
        absl::StrCat("the writes and the result have ", bytes + result->size(),
                     " bytes; the limit is ", kRequestBytesMax,
                     ", so use several requests"));
  }
  bytes_ += bytes;
  for (auto& [key, value] : rows.writes) writes_[key] = std::move(value);
  return {0, Code::kOk, *std::move(result)};
}

Reply BatchBuilder::List(const Request& request, Edit& edit) const {
  constexpr size_t kRowsMax = 1000;
  const std::string rows = prefix_ + kRow;
  Reply page;
  size_t bytes = 0;
  edit.Scan(rows + request.work, prefix_ + kAreaEnd,
            [&](const std::string& key, const std::string& value) {
              if (bytes >= context_.settings.piece_bytes ||
                  page.rows.size() == kRowsMax) {
                page.text = key.substr(rows.size());
                return false;
              }
              bytes += key.size() + value.size();
              page.rows[key.substr(rows.size())] = value;
              return true;
            });
  return page;
}

void BatchBuilder::Finish(Batch* batch, std::string* swept) {
  const auto key_at = [](uint64_t clock) {
    return kExpiry + internal::ToBigEndian(clock, 8);
  };
  batch->writes = std::move(writes_);
  batch->writes[key_at(batch->clock) +
                internal::ToBigEndian(batch->before.number, 8)] =
      Seal(receipts_);
  const auto retention = static_cast<uint64_t>(
      absl::ToInt64Milliseconds(context_.settings.key_retention));
  if (batch->clock <= retention) return;
  Edit edit = context_.BeginReads();
  size_t bytes = 0;
  edit.Scan(
      std::max(*swept, prefix_ + kExpiry),
      prefix_ + key_at(batch->clock - retention),
      [&](const std::string& key, const std::string& value) {
        using Keys = std::vector<std::string>;
        for (const std::string& receipt : Unseal<Keys>(value).value_or(Keys()))
          batch->writes[receipt] = std::nullopt;
        batch->writes[key.substr(prefix_.size())] = std::nullopt;
        *swept = key;
        bytes += key.size() + value.size();
        return bytes < std::min(2 * bytes_, context_.settings.piece_bytes);
      });
  context_.EndReads(edit);
}

}  // namespace embed::replicas
TRIVET_NAMESPACE_END
}  // namespace trivet
