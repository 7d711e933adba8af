// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/file/file_log_store.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/file/file_log_factory.h"
#include "src/adapters/file/file_ops.h"
#include "src/adapters/file/log_files.h"
#include "src/adapters/file/log_writer.h"
#include "src/internal/argument_checks.h"
#include "src/internal/invariant.h"
#include "src/internal/mutex.h"
#include "src/io/batch_thread.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::FileLogWriter;
using internal::FileOps;
using internal::Haste;
using internal::LogFiles;

constexpr size_t kSegmentSizeStep = 4096;
constexpr size_t kSegmentSizeMax = size_t{1} << 30;
constexpr size_t kSegmentOverhead = 256;  // Headers, a mark and padding.

absl::Status Check(const FileLogOptions& options) {
  const size_t segment = options.segment_size;
  absl::Status status =
      internal::CheckLimit("FileLogOptions.segment_size", segment,
                           kSegmentSizeStep, kSegmentSizeMax);
  if (!status.ok()) return status;
  if (segment % kSegmentSizeStep != 0) {
    return internal::InvalidValue(
        "FileLogOptions.segment_size", segment,
        "a multiple of " + std::to_string(kSegmentSizeStep));
  }
  return internal::CheckLimit("FileLogOptions.record_size_max",
                              options.record_size_max, 1,
                              segment - kSegmentOverhead);
}

}  // namespace

// All operations share one queue. The writer thread executes them in order
// and is the only thread that changes the files. A claim therefore sees every
// earlier append and fences every later one with a smaller epoch, and callbacks
// run in order.
class FileLogStore::Impl {
 public:
  Impl(std::unique_ptr<LogFiles> files, size_t record_size_max)
      : id_(files->log_id()), log_(std::move(files), record_size_max) {}

  absl::Status StartWriter() {
    return writer_.Start([this](std::vector<Operation>* all) { Execute(all); });
  }
  void StopWriter() { writer_.Stop(); }

  absl::StatusOr<Epoch> Claim(Epoch wanted, Visitor visit);
  void Append(Epoch epoch, std::vector<std::string> records,
              Durability durability, Haste haste, AppendDone done) {
    writer_.PushUnlessStopping(
        AppendCall{epoch, std::move(records), durability, std::move(done)},
        haste);
  }
  void Trim(Epoch epoch, LogIndex first_needed) {
    writer_.Push(TrimHint{epoch, first_needed}, Haste::kIndifferent);
  }

  std::string_view id() const { return id_; }
  size_t record_size_max() const { return log_.record_size_max(); }

  FileLogStats stats() const {
    const internal::MutexLock lock(&mu_);
    return stats_;
  }

 private:
  // A claim that its caller waits for.
  struct ClaimCall {
    Epoch wanted = 0;
    absl::StatusOr<LogFiles::Retained> result;
    bool has_ended = false;
  };

  struct AppendCall {
    Epoch epoch = 0;
    std::vector<std::string> records;
    Durability durability = Durability::kForced;
    AppendDone done;
  };

  using TrimHint = std::pair<Epoch, LogIndex>;
  using Operation = std::variant<AppendCall, ClaimCall*, TrimHint>;

  void Execute(std::vector<Operation>* operations);
  void Execute(ClaimCall* claim);
  void Write(const std::vector<AppendCall*>& appends);
  void PublishStats();

  const std::string id_;

  mutable internal::Mutex mu_;
  FileLogStats stats_ ABSL_GUARDED_BY(mu_);

  // Changed only by the writer thread.
  FileLogWriter log_;
  TrimHint trim_;

  internal::BatchThread<Operation> writer_;
};

absl::StatusOr<Epoch> FileLogStore::Impl::Claim(Epoch wanted, Visitor visit) {
  TRIVET_INVARIANT(!writer_.IsCurrent(),
                   "REQUIRES: not called by a callback of an append");
  ClaimCall call;
  call.wanted = wanted;
  writer_.Push(&call);
  {
    const internal::MutexLock lock(&mu_);
    mu_.Await(internal::WhenSet(&call.has_ended));
  }
  if (!call.result.ok()) return call.result.status();
  const LogFiles::Retained& retained = *call.result;
  absl::Status visited = retained.Visit(visit);
  if (!visited.ok()) return visited;
  return retained.segment.epoch;
}

// All appends between two claims share one write. Of the trim hints, only the
// highest is applied, after the other operations.
void FileLogStore::Impl::Execute(std::vector<Operation>* operations) {
  std::vector<AppendCall*> appends;
  appends.reserve(operations->size());
  for (Operation& operation : *operations) {
    if (auto* const append = std::get_if<AppendCall>(&operation)) {
      appends.push_back(append);
    } else if (const auto* const hint = std::get_if<TrimHint>(&operation)) {
      trim_ = std::max(trim_, *hint);
    } else {
      Write(std::exchange(appends, {}));
      Execute(std::get<ClaimCall*>(operation));
    }
  }
  Write(appends);
  operations->clear();
  // trim_ keeps its epoch, so that hints from earlier epochs are ignored.
  log_.Trim(trim_.first, std::exchange(trim_.second, 0));
}

void FileLogStore::Impl::Execute(ClaimCall* claim) {
  absl::StatusOr<LogFiles::Retained> result = log_.Claim(claim->wanted);
  PublishStats();
  const internal::MutexLock lock(&mu_);
  claim->result = std::move(result);
  claim->has_ended = true;
}

// Writes all appends together, syncs once if any of them is forced, and then
// runs their callbacks.
void FileLogStore::Impl::Write(const std::vector<AppendCall*>& appends) {
  if (appends.empty()) return;
  FileLogWriter::Batch batch;
  batch.results.reserve(appends.size());
  for (const AppendCall* append : appends) {
    log_.Take(append->epoch, append->records, append->durability, &batch);
  }
  log_.Finish(&batch);
  PublishStats();
  for (size_t i = 0; i < batch.results.size(); ++i) {
    std::move(appends[i]->done)(std::move(batch.results[i]));
  }
}

void FileLogStore::Impl::PublishStats() {
  const internal::MutexLock lock(&mu_);
  stats_ = log_.stats();
}

absl::StatusOr<std::unique_ptr<FileLogStore>> internal::FileLogFactory::Create(
    FileOps* ops, std::string directory, const FileLogOptions& options) {
  absl::Status checked = Check(options);
  if (!checked.ok()) return checked;
  auto files =
      LogFiles::Create(ops, std::move(directory), options.segment_size);
  if (!files.ok()) return files.status();
  return Start(*std::move(files), options);
}

absl::StatusOr<std::unique_ptr<FileLogStore>> internal::FileLogFactory::Open(
    FileOps* ops, std::string directory, const FileLogOptions& options) {
  absl::Status checked = Check(options);
  if (!checked.ok()) return checked;
  auto files = LogFiles::Open(ops, std::move(directory), options.segment_size);
  if (!files.ok()) return files.status();
  return Start(*std::move(files), options);
}

absl::StatusOr<std::unique_ptr<FileLogStore>> internal::FileLogFactory::Start(
    std::unique_ptr<LogFiles> files, const FileLogOptions& options) {
  std::unique_ptr<FileLogStore> log(
      new FileLogStore(std::make_unique<FileLogStore::Impl>(
          std::move(files), options.record_size_max)));
  absl::Status started = log->impl_->StartWriter();
  if (!started.ok()) return started;
  return log;
}

absl::StatusOr<std::unique_ptr<FileLogStore>> FileLogStore::Create(
    std::string directory, FileLogOptions options) {
  return internal::FileLogFactory::Create(FileOps::Posix(),
                                          std::move(directory), options);
}

absl::StatusOr<std::unique_ptr<FileLogStore>> FileLogStore::Open(
    std::string directory, FileLogOptions options) {
  return internal::FileLogFactory::Open(FileOps::Posix(), std::move(directory),
                                        options);
}

FileLogStore::FileLogStore(std::unique_ptr<Impl> impl)
    : impl_(std::move(impl)) {}

FileLogStore::~FileLogStore() { impl_->StopWriter(); }

std::string_view FileLogStore::id() const { return impl_->id(); }

FileLogStats FileLogStore::stats() const { return impl_->stats(); }

absl::StatusOr<Epoch> FileLogStore::Claim(Epoch wanted, Visitor visit) {
  return impl_->Claim(wanted, visit);
}

void FileLogStore::Append(Epoch epoch, std::vector<std::string> records,
                          Durability durability, AppendDone done) {
  impl_->Append(
      epoch, std::move(records), durability,
      durability == Durability::kForced ? Haste::kUrgent : Haste::kIndifferent,
      std::move(done));
}

void FileLogStore::AppendWithNextSync(Epoch epoch,
                                      std::vector<std::string> records,
                                      AppendDone done) {
  impl_->Append(epoch, std::move(records), Durability::kForced, Haste::kPatient,
                std::move(done));
}

void FileLogStore::Trim(Epoch epoch, LogIndex first_needed) {
  impl_->Trim(epoch, first_needed);
}

size_t FileLogStore::RecordSizeMax() const { return impl_->record_size_max(); }

TRIVET_NAMESPACE_END
}  // namespace trivet
