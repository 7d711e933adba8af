// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/etcd/etcd_log_store.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_client.h"
#include "src/adapters/etcd/etcd_placed_log.h"
#include "src/internal/argument_checks.h"
#include "src/internal/percent.h"
#include "src/internal/status.h"
#include "src/store/log_table.h"
#include "src/store/remote_log.h"
#include "trivet/adapters/etcd/etcd_options.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN

namespace internal {
namespace {

constexpr char kLogsKey[] = "/trivet/log/";

// Every write has at most four operations, far below etcd's limit of 128.
class EtcdLogTable final : public LogTable {
 public:
  static OpenedLogTable Open(const EtcdOptions& options,
                             const std::string& name) {
    absl::Status valid = CheckSize("the log's name", name, 1, kLogNameSizeMax);
    if (!valid.ok()) return valid;
    auto client = EtcdClient::Open(options);
    if (!client.ok()) return client.status();
    return std::make_unique<EtcdLogTable>(*std::move(client), options.prefix,
                                          name);
  }

  EtcdLogTable(std::unique_ptr<EtcdClient> client, const std::string& prefix,
               const std::string& name)
      : client_(std::move(client)),
        name_(name),
        base_(absl::StrCat(
            prefix, kLogsKey,
            absl::StrReplaceAll(name, {{"%", "%25"}, {"/", "%2F"}}), "/")) {}

  std::string name() const override { return name_; }

  absl::StatusOr<bool> Create() override {
    Txn txn;
    auto& absent = *txn.add_compare();
    absent.set_target(trivet_etcd::Compare::CREATE);
    absent.set_key(base_);
    absent.set_range_end(base_ + "~");
    absent.set_create_revision(0);
    Put("head/epoch", "0", &txn);
    Put("head/first", "1", &txn);
    Put("head/next", "1", &txn);
    return Commit(txn);
  }

  absl::StatusOr<bool> SwapEpoch(Epoch from, Epoch to) override {
    Txn txn;
    Require("head/epoch", from, &txn);
    Put("head/epoch", absl::StrCat(to), &txn);
    return Commit(txn);
  }

  absl::StatusOr<bool> Write(const LogHead& from, const LogHead& to,
                             const std::string& batch) override {
    Txn txn;
    Require("head/epoch", from.epoch, &txn);
    Require("head/next", from.next, &txn);
    Put("head/next", absl::StrCat(to.next), &txn);
    if (!batch.empty()) Put(BatchKey(from.next), batch, &txn);
    if (to.first > from.first) {
      Put("head/first", absl::StrCat(to.first), &txn);
      auto& trimmed = *txn.add_success()->mutable_delete_range();
      trimmed.set_key(base_ + BatchKey(from.first));
      trimmed.set_range_end(base_ + BatchKey(to.first));
    }
    return Commit(txn);
  }

  absl::StatusOr<LogHead> ReadHead() override {
    auto values = Read("head/", "head/~", kLogBatchesPerRead);
    if (!values.ok()) return values.status();
    if (values->empty()) return NoSuchLog("etcd below " + base_);
    values->resize(3);
    return LogHead::Parse((*values)[0], (*values)[1], (*values)[2]);
  }

  // Asks for fewer batches after each failure. A slow link may carry one batch
  // within answer_timeout, as it did for the write, but not many.
  absl::StatusOr<std::vector<std::string>> ReadBatches(LogIndex from) override {
    for (;; batches_per_read_ = std::max(batches_per_read_ / 4, 1)) {
      auto batches = Read(BatchKey(from), "batch/~", batches_per_read_);
      if (!absl::IsUnavailable(batches.status()) || batches_per_read_ == 1) {
        return batches;
      }
    }
  }

  absl::StatusOr<std::string> Place() override {
    trivet_etcd::RangeRequest request;
    request.set_key(base_);
    const auto range = client_->Call<trivet_etcd::RangeResponse>(
        EtcdClient::kRange, request, EtcdClient::Retry::kAllowed);
    if (!range.ok()) return range.status();
    return absl::StrCat("etcd:", absl::Hex(range->header().cluster_id()), "/",
                        base_);
  }

 private:
  using Txn = trivet_etcd::TxnRequest;

  static std::string BatchKey(LogIndex first) {
    return absl::StrCat("batch/", absl::Dec(first, absl::kZeroPad20));
  }

  void Require(const char* key, uint64_t value, Txn* txn) const {
    auto& equal = *txn->add_compare();
    equal.set_target(trivet_etcd::Compare::VALUE);
    equal.set_key(base_ + key);
    equal.set_value(absl::StrCat(value));
  }

  void Put(const std::string& key, const std::string& value, Txn* txn) const {
    auto& put = *txn->add_success()->mutable_put();
    put.set_key(base_ + key);
    put.set_value(value);
  }

  absl::StatusOr<bool> Commit(const Txn& txn) {
    const auto response = client_->Call<trivet_etcd::TxnResponse>(
        EtcdClient::kTxn, txn, EtcdClient::Retry::kForbidden);
    if (!response.ok()) return response.status();
    return response->succeeded();
  }

  // Returns values in the order of their keys.
  absl::StatusOr<std::vector<std::string>> Read(const std::string& from,
                                                const char* end, int limit) {
    trivet_etcd::RangeRequest request;
    request.set_key(base_ + from);
    request.set_range_end(base_ + end);
    request.set_limit(limit);
    const auto range = client_->Call<trivet_etcd::RangeResponse>(
        EtcdClient::kRange, request, EtcdClient::Retry::kAllowed);
    if (!range.ok()) return range.status();
    std::vector<std::string> values;
    for (const auto& entry : range->kvs()) values.push_back(entry.value());
    return values;
  }

  const std::unique_ptr<EtcdClient> client_;
  const std::string name_;
  const std::string base_;
  int batches_per_read_ = kLogBatchesPerRead;
};

}  // namespace

absl::StatusOr<std::unique_ptr<PlacedLog>> OpenPlacedEtcdLog(
    const EtcdOptions& options, const std::string& name, bool create) {
  return OpenPlacedLog(EtcdLogTable::Open(options, name), create);
}

// Reads one key of each log. A range that ends in '0' covers a prefix that ends
// in '/', because '0' is the next character in ASCII.
absl::StatusOr<std::vector<std::string>> ListEtcdLogs(
    const EtcdOptions& options) {
  const auto client = EtcdClient::Open(options);
  if (!client.ok()) return client.status();
  const std::string base = options.prefix + kLogsKey;
  trivet_etcd::RangeRequest request;
  request.set_key(base);
  request.set_range_end(base.substr(0, base.size() - 1) + "0");
  request.set_limit(1);
  request.set_keys_only(true);
  std::vector<std::string> names;
  while (true) {
    const auto range = (*client)->Call<trivet_etcd::RangeResponse>(
        EtcdClient::kRange, request, EtcdClient::Retry::kAllowed);
    if (!range.ok()) return Unmarked(range.status());
    if (range->kvs().empty()) return names;
    const std::string& key = range->kvs(0).key();
    const size_t end = key.find('/', base.size());
    if (end == std::string::npos) {  // Not trivet's.
      request.set_key(key + '\0');
      continue;
    }
    names.push_back(PercentDecoded(key.substr(base.size(), end - base.size())));
    request.set_key(key.substr(0, end) + "0");
  }
}

}  // namespace internal

absl::StatusOr<std::unique_ptr<LogStore>> CreateEtcdLog(
    const EtcdOptions& options, const std::string& name) {
  return internal::CreateRemoteLog(internal::EtcdLogTable::Open(options, name));
}

absl::StatusOr<std::unique_ptr<LogStore>> OpenEtcdLog(
    const EtcdOptions& options, const std::string& name) {
  return internal::OpenRemoteLog(internal::EtcdLogTable::Open(options, name));
}

absl::Status ReadEtcdLog(const EtcdOptions& options, const std::string& name,
                         LogStore::Visitor visit) {
  return internal::ReadRemoteLog(internal::EtcdLogTable::Open(options, name),
                                 visit);
}

TRIVET_NAMESPACE_END
}  // namespace trivet
