// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/file/log_files.h"

#include <algorithm>
#include <cinttypes>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/file/directory.h"
#include "src/adapters/file/file_ops.h"
#include "src/adapters/file/segment.h"
#include "src/internal/bytes.h"
#include "src/internal/invariant.h"
#include "src/internal/random.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// A file with this name is deleted unread, so the name must be specific to
// trivet.
constexpr char kTemporaryName[] = "trivet-segment.new";
constexpr std::string_view kSuffix = ".log";
constexpr size_t kDigits = 16;
constexpr size_t kFrameBodyTarget = size_t{256} << 10;
constexpr uint64_t kSectorSize = 4096;

std::string NameOf(uint64_t number) {
  char digits[kDigits + 1];
  std::snprintf(digits, sizeof(digits), "%016" PRIx64, number);
  return digits + std::string(kSuffix);
}

// Returns nullopt if `name` is not a segment's name.
std::optional<uint64_t> NumberOf(const std::string& name) {
  if (name.size() != kDigits + kSuffix.size()) return std::nullopt;
  uint64_t number = 0;
  for (size_t i = 0; i < kDigits; ++i) {
    const size_t digit = std::string_view("0123456789abcdef").find(name[i]);
    if (digit == std::string_view::npos) return std::nullopt;
    number = number << 4 | digit;
  }
  if (NameOf(number) != name) return std::nullopt;
  return number;
}

absl::Status DataLossAt(const std::string& path, uint64_t offset,
                        const std::string& what) {
  return absl::DataLossError("'" + path + "', offset " +
                             std::to_string(offset) + ": " + what);
}

absl::Status NotClaimed() {
  return absl::FailedPreconditionError("the log has not been claimed");
}

// Calls `visit` with the records of a frame; false if they are malformed.
bool ForEachRecord(const Frame& frame,
                   absl::FunctionRef<void(std::string_view)> visit) {
  ByteReader reader(frame.body);
  for (uint32_t i = 0; i < frame.header.records; ++i) {
    const std::string_view record = reader.Bytes(frame.body.size());
    if (!reader.ok()) return false;
    visit(record);
  }
  return reader.Finished();
}

}  // namespace

LogFiles::LogFiles(std::unique_ptr<Directory> directory, uint64_t segment_size)
    : directory_(std::move(directory)), segment_size_(segment_size) {}

LogFiles::~LogFiles() = default;

absl::StatusOr<std::unique_ptr<LogFiles>> LogFiles::Create(
    FileOps* ops, std::string path, uint64_t segment_size) {
  auto directory = Directory::OpenOrMake(ops, std::move(path));
  if (!directory.ok()) return directory.status();
  absl::Status locked = (*directory)->Lock(/*create=*/true);
  if (!locked.ok()) return locked;
  std::unique_ptr<LogFiles> log(
      new LogFiles(*std::move(directory), segment_size));
  absl::StatusOr<std::vector<uint64_t>> numbers = log->SegmentNumbers();
  if (!numbers.ok()) return numbers.status();
  if (!numbers->empty()) {
    return absl::AlreadyExistsError("'" + log->directory_->path() +
                                    "' holds a log already");
  }
  // Make the lock file durable first. If a crash left a segment without it,
  // both Open and Create would fail.
  absl::Status synced = log->directory_->Sync();
  if (!synced.ok()) return synced;
  log->log_id_ = UniqueId();
  SegmentHeader header;
  header.log_id = log->log_id_;
  header.starts_log = true;
  header.number = 1;
  header.first_index = 1;
  absl::Status made =
      log->CreateSegment(std::move(header), [] { return absl::OkStatus(); });
  if (!made.ok()) return made;
  log->stopped_ = NotClaimed();
  return log;
}

absl::StatusOr<std::unique_ptr<LogFiles>> LogFiles::Open(
    FileOps* ops, std::string path, uint64_t segment_size) {
  auto directory = Directory::Open(ops, std::move(path));
  if (!directory.ok()) return directory.status();
  absl::Status locked = (*directory)->Lock(/*create=*/false);
  if (!locked.ok()) return locked;
  std::unique_ptr<LogFiles> log(
      new LogFiles(*std::move(directory), segment_size));
  absl::StatusOr<std::vector<Segment>> segments = log->OpenSegments();
  if (!segments.ok()) return segments.status();
  log->log_id_ = segments->back().header.log_id;
  log->last_epoch_ = segments->back().header.epoch;
  log->stopped_ = NotClaimed();
  return log;
}

absl::Status LogFiles::Read(FileOps* ops, std::string path,
                            LogStore::Visitor visit) {
  auto directory = Directory::Open(ops, std::move(path));
  if (!directory.ok()) return directory.status();
  const LogFiles log(*std::move(directory), 0);
  const auto all = log.OpenSegments();
  if (!all.ok()) return all.status();
  // A writer may be appending, and the usual check of the tail would mistake
  // its new frames for a gap. So that check runs only if the scan misses a
  // record that was synced before the scan began.
  const Segment& last = all->back();
  const absl::StatusOr<LogIndex> synced =
      SegmentReader(last.file, last.header, last.header.size).SyncedFromHere();
  if (!synced.ok()) return synced.status();
  absl::StatusOr<Scan> scan = log.ReadAll(*all, /*check_tail=*/false);
  if (scan.ok() &&
      scan->next_index <= std::max(*synced, last.header.synced_index))
    scan = log.ReadAll(*all);
  absl::Status status = scan.status();
  for (size_t i = 0; i < all->size() && status.ok(); ++i) {
    const Retained records = {(*all)[i].file, (*all)[i].header, scan->ends[i]};
    status = records.Visit([&](LogIndex index, std::string_view record) {
      return index < scan->first_needed ? absl::OkStatus()
                                        : visit(index, record);
    });
  }
  return status;
}

std::string LogFiles::FindReturned(FileOps* ops, std::string path) {
  auto directory = Directory::Open(ops, std::move(path));
  if (!directory.ok()) return "";
  const LogFiles log(*std::move(directory), 0);
  const auto numbers = log.SegmentNumbers();
  const auto live = log.OpenSegments();
  if (!numbers.ok() || !live.ok() || numbers->size() <= live->size()) return "";
  const auto older =
      log.OpenSegment((*numbers)[numbers->size() - live->size() - 1]);
  if (!older.ok()) return "";
  // A claim that crashed also leaves an older segment behind, but then the log
  // ends at the same index as that segment.
  const absl::StatusOr<Scan> then = log.ReadAll({*older}, /*check_tail=*/false);
  const absl::StatusOr<Scan> now = log.ReadAll(*live, /*check_tail=*/false);
  return then.ok() && now.ok() && then->next_index < now->next_index
             ? older->file->path()
             : "";
}

absl::StatusOr<std::vector<uint64_t>> LogFiles::SegmentNumbers() const {
  absl::StatusOr<std::vector<std::string>> names = directory_->List();
  if (!names.ok()) return names.status();
  std::vector<uint64_t> numbers;
  for (const std::string& name : *names) {
    const std::optional<uint64_t> number = NumberOf(name);
    if (number.has_value()) numbers.push_back(*number);
  }
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

absl::StatusOr<std::vector<LogFiles::Segment>> LogFiles::OpenSegments() const {
  absl::StatusOr<std::vector<uint64_t>> numbers = SegmentNumbers();
  if (!numbers.ok()) return numbers.status();
  if (numbers->empty()) {
    return absl::NotFoundError("'" + directory_->path() + "' holds no log");
  }
  std::vector<Segment> segments;  // Newest first.
  while (!numbers->empty()) {
    const uint64_t number = numbers->back();
    numbers->pop_back();
    if (!segments.empty() && segments.back().header.number != number + 1) {
      return DataLossAt(segments.back().file->path(), 0,
                        "the segment before it is missing");
    }
    absl::StatusOr<Segment> segment = OpenSegment(number);
    if (!segment.ok()) return segment.status();
    segments.push_back(*std::move(segment));
    if (segments.back().header.log_id != segments.front().header.log_id) {
      return DataLossAt(segments.back().file->path(), 0,
                        "the segment is part of another log: its log id "
                        "differs from the next segment's");
    }
    if (segments.back().header.starts_log) break;
  }
  // Older segments were already copied and remain only because of a crash. The
  // next claim removes them. If one has a different log id, it is not a
  // leftover and must not be removed: the newer segments may be the foreign
  // ones.
  for (const uint64_t number : *numbers) {
    const absl::StatusOr<Segment> older = OpenSegment(number);
    if (!older.ok() && !absl::IsDataLoss(older.status())) return older.status();
    if (older.ok() && older->header.log_id != segments.front().header.log_id) {
      return DataLossAt(older->file->path(), 0,
                        "the segment is part of another log: its log id "
                        "differs from that of later segments");
    }
  }
  std::reverse(segments.begin(), segments.end());
  return segments;
}

absl::StatusOr<LogFiles::Segment> LogFiles::OpenSegment(uint64_t number) const {
  auto file = directory_->OpenToRead(NameOf(number));
  if (!file.ok()) return file.status();
  absl::StatusOr<SegmentHeader> header = ReadSegmentHeader(**file);
  if (!header.ok()) return header.status();
  if (header->number != number) {
    return DataLossAt(
        (*file)->path(), 0,
        "the file name does not match the segment number in the header");
  }
  return Segment{*std::move(file), *std::move(header)};
}

absl::StatusOr<LogFiles::Scan> LogFiles::ReadAll(
    const std::vector<Segment>& segments, bool check_tail) const {
  Scan scan;
  scan.next_index = segments.front().header.first_index;
  for (const Segment& segment : segments) {
    const bool is_last = &segment == &segments.back();
    absl::Status read = ReadSegment(segment, is_last && check_tail, &scan);
    if (!read.ok()) return read;
    if (is_last) break;
    const SegmentHeader& next = (&segment + 1)->header;
    if (next.first_index != scan.next_index) {
      return DataLossAt((&segment + 1)->file->path(), 0,
                        "the segment starts with record " +
                            std::to_string(next.first_index) +
                            ", the one before it ends before record " +
                            std::to_string(scan.next_index));
    }
  }
  return scan;
}

absl::Status LogFiles::ReadSegment(const Segment& segment, bool is_last,
                                   Scan* scan) const {
  SegmentReader reader(segment.file, segment.header, segment.header.size);
  while (true) {
    const uint64_t offset = reader.offset();
    Frame frame;
    const absl::StatusOr<bool> found = reader.Next(&frame);
    if (!found.ok()) return found.status();
    if (!*found) break;
    const FrameHeader& header = frame.header;
    if (header.first_index != scan->next_index ||
        header.records > kNumberMax - scan->next_index ||
        !ForEachRecord(frame, [](std::string_view) {})) {
      return DataLossAt(
          reader.path(), offset,
          "the frame has valid checksums but an invalid index or body");
    }
    scan->next_index += header.records;
    scan->first_needed = std::max(scan->first_needed, header.first_needed);
    scan->synced_index = std::max(scan->synced_index, header.synced_index);
  }
  scan->ends.push_back(reader.offset());
  return is_last ? CheckTail(&reader, *scan) : absl::OkStatus();
}

// Returns OK if the unreadable rest is the torn tail of an unsynced write. A
// disk may reorder unsynced writes, so valid frames can follow a torn one. Only
// a header written after the missing record was synced proves data loss.
absl::Status LogFiles::CheckTail(SegmentReader* reader,
                                 const Scan& scan) const {
  absl::StatusOr<LogIndex> marked = reader->SyncedFromHere();
  if (!marked.ok()) return marked.status();
  const LogIndex synced =
      std::max({*marked, scan.synced_index, reader->segment().synced_index,
                synced_index_});
  const bool was_synced = scan.next_index <= synced;
  if (!was_synced) return absl::OkStatus();
  return DataLossAt(
      reader->path(), reader->offset(),
      "corrupt or missing frame; record " + std::to_string(scan.next_index) +
          " is lost, although the log was synced through record " +
          std::to_string(synced));
}

absl::StatusOr<LogFiles::Retained> LogFiles::Claim(Epoch epoch) {
  TRIVET_INVARIANT(epoch > last_epoch_, "an epoch is claimed once");
  absl::StatusOr<std::vector<Segment>> old = OpenSegments();
  if (!old.ok()) return Stop(old.status());
  if (old->back().header.log_id != log_id_) {
    return Stop(DataLossAt(old->back().file->path(), 0,
                           "the segment is part of another log"));
  }
  absl::StatusOr<Scan> scan = ReadAll(*old);
  if (!scan.ok()) return Stop(scan.status());
  // From here on, the new epoch may be durable even if the claim fails.
  last_epoch_ = epoch;
  stopped_ = absl::OkStatus();
  return Rewrite(epoch, *old, *scan);
}

absl::StatusOr<LogFiles::Retained> LogFiles::Rewrite(
    Epoch epoch, const std::vector<Segment>& old, const Scan& scan) {
  const LogIndex from =
      std::min(scan.next_index,
               std::max(scan.first_needed, old.front().header.first_index));
  const LogIndex proven = synced_index_;
  live_.clear();
  body_.clear();
  records_ = 0;
  next_index_ = from;
  synced_index_ = scan.next_index - 1;  // True once the segment has its name.
  first_needed_ = from;

  SegmentHeader header;
  header.log_id = log_id_;
  header.starts_log = true;
  header.number = old.back().header.number + 1;
  header.epoch = epoch;
  header.first_index = from;
  header.synced_index = synced_index_;
  const uint64_t number = header.number;
  absl::Status done = CreateSegment(std::move(header), [&]() -> absl::Status {
    for (const Segment& segment : old) {
      absl::Status copied = CopyFrom(segment, from);
      if (!copied.ok()) return copied;
    }
    return records_ > 0 ? WriteFrame() : absl::OkStatus();
  });
  if (done.ok() && next_index_ != scan.next_index) {
    done = Stop(absl::DataLossError("'" + directory_->path() +
                                    "' changed while it was read"));
  }
  if (done.ok()) done = RemoveAllBefore(number);
  if (!done.ok()) {
    synced_index_ = proven;
    return done;
  }
  return Retained{current_, live_.back(), offset_};
}

// Copies the records of `segment`, starting at index `from`.
absl::Status LogFiles::CopyFrom(const Segment& segment, LogIndex from) {
  SegmentReader reader(segment.file, segment.header, segment.header.size);
  while (true) {
    Frame frame;
    const absl::StatusOr<bool> found = reader.Next(&frame);
    if (!found.ok()) return found.status();
    if (!*found) return absl::OkStatus();
    LogIndex index = frame.header.first_index;
    ForEachRecord(frame, [&](std::string_view record) {
      if (index++ >= from) Buffer(record);
    });
    if (body_.size() < kFrameBodyTarget) continue;
    absl::Status written = WriteFrame();
    if (!written.ok()) return written;
  }
}

absl::Status LogFiles::RemoveAllBefore(uint64_t number) {
  absl::StatusOr<std::vector<uint64_t>> numbers = SegmentNumbers();
  if (!numbers.ok()) return Stop(numbers.status());
  for (const uint64_t old : *numbers) {
    if (old >= number) break;
    absl::Status removed = directory_->Remove(NameOf(old));
    if (!removed.ok()) return Stop(std::move(removed));
  }
  absl::Status synced = directory_->Sync();
  return synced.ok() ? synced : Stop(std::move(synced));
}

absl::Status LogFiles::CreateSegment(SegmentHeader header,
                                     absl::FunctionRef<absl::Status()> fill) {
  const std::string name = NameOf(header.number);
  live_.push_back(std::move(header));
  absl::Status made = WriteTemporarySegment(fill);
  if (made.ok())
    made = directory_->Rename(current_.get(), kTemporaryName, name);
  if (made.ok()) made = directory_->Sync();
  if (!made.ok()) return Stop(std::move(made));
  marked_index_ = synced_index_;
  has_unsynced_ = false;
  ++segments_made_;
  return absl::OkStatus();
}

absl::Status LogFiles::WriteTemporarySegment(
    absl::FunctionRef<absl::Status()> fill) {
  absl::Status removed =
      directory_->Remove(kTemporaryName);  // Left by a crash, if any.
  if (!removed.ok()) return removed;
  absl::StatusOr<std::shared_ptr<File>> file =
      directory_->CreateNew(kTemporaryName);
  if (!file.ok()) return file.status();
  current_ = *std::move(file);
  offset_ = kSegmentHeaderSize;
  absl::Status made = fill();
  if (!made.ok()) return made;

  // Fill with zeros now, so that later syncs need not update the size or
  // allocate blocks. The records that a claim retains may exceed the normal
  // segment size.
  const uint64_t needed = (offset_ + kFrameHeaderSize + kSectorSize - 1) /
                          kSectorSize * kSectorSize;
  live_.back().size = std::max(segment_size_, needed);
  made = current_->WriteZeros(offset_, live_.back().size);
  if (made.ok()) made = current_->Write(0, EncodeSegmentHeader(live_.back()));
  if (made.ok()) made = current_->Sync();
  return made;
}

void LogFiles::Buffer(std::string_view record) {
  ByteWriter(&body_).Bytes(record);
  ++records_;
  ++next_index_;
}

absl::Status LogFiles::Add(std::string_view record) {
  if (!stopped_.ok()) return stopped_;
  const size_t size = body_.size() + kVarintSizeMax + record.size();
  // Leave space for a mark after every frame.
  const bool fits =
      offset_ + FrameSize(size) + kFrameHeaderSize <= live_.back().size;
  if (!fits || size > kFrameBodyTarget) {
    absl::Status flushed = Flush();
    if (!flushed.ok()) return flushed;
  }
  const uint64_t alone = FrameSize(kVarintSizeMax + record.size());
  // If a backup has a hard link to this segment, the log moves to a new one, so
  // that the backup does not change. A shard node's later writes would
  // otherwise make the old data in that backup look current.
  const bool is_in_backup = records_ == 0 && current_->HasOtherNames();
  if (is_in_backup || offset_ + alone + kFrameHeaderSize > live_.back().size) {
    absl::Status rolled = Roll();
    if (!rolled.ok()) return rolled;
  }
  Buffer(record);
  return absl::OkStatus();
}

absl::Status LogFiles::Flush() {
  if (!stopped_.ok()) return stopped_;
  return records_ > 0 ? WriteFrame() : absl::OkStatus();
}

absl::Status LogFiles::WriteFrame() {
  FrameHeader header;
  header.records = records_;
  header.first_index = next_index_ - records_;
  header.synced_index = synced_index_;
  header.first_needed = first_needed_;
  const std::string bytes = EncodeFrame(live_.back(), offset_, header, body_);
  absl::Status written = current_->Write(offset_, bytes);
  if (!written.ok()) return Stop(std::move(written));
  offset_ += bytes.size();
  if (records_ > 0) has_unsynced_ = true;
  marked_index_ = synced_index_;
  body_.clear();
  records_ = 0;
  return absl::OkStatus();
}

absl::Status LogFiles::Sync() {
  absl::Status flushed = Flush();
  if (!flushed.ok() || !has_unsynced_) return flushed;
  absl::Status synced = current_->SyncData();
  if (!synced.ok()) return Stop(std::move(synced));
  ++syncs_;
  has_unsynced_ = false;
  synced_index_ = next_index_ - 1;
  return absl::OkStatus();
}

absl::Status LogFiles::Mark() {
  if (!stopped_.ok()) return stopped_;
  TRIVET_INVARIANT(records_ == 0, "a mark follows a sync");
  return marked_index_ < synced_index_ ? WriteFrame() : absl::OkStatus();
}

absl::Status LogFiles::Roll() {
  // Only the last segment may have a torn tail.
  absl::Status synced = Sync();
  if (!synced.ok()) return synced;
  SegmentHeader header;
  header.log_id = log_id_;
  header.number = live_.back().number + 1;
  header.epoch = last_epoch_;
  header.first_index = next_index_;
  header.synced_index = synced_index_;
  return CreateSegment(std::move(header), [] { return absl::OkStatus(); });
}

absl::Status LogFiles::Trim(LogIndex first_needed) {
  if (!stopped_.ok()) return stopped_;
  first_needed_ = std::min(next_index_, std::max(first_needed_, first_needed));
  while (live_.size() > 1 && live_[1].first_index <= first_needed_) {
    // The records that make the segment obsolete may not be durable yet.
    absl::Status done = Sync();
    if (!done.ok()) return done;
    done = directory_->Remove(NameOf(live_.front().number));
    // Sync after each removal, or a power loss could leave a gap between
    // segments.
    if (done.ok()) done = directory_->Sync();
    if (!done.ok()) return Stop(std::move(done));
    live_.pop_front();
  }
  return absl::OkStatus();
}

absl::Status LogFiles::Stop(absl::Status why) {
  stopped_ = std::move(why);
  return stopped_;
}

absl::Status LogFiles::Retained::Visit(LogStore::Visitor visit) const {
  SegmentReader reader(file, segment, end);
  LogIndex index = segment.first_index;
  while (reader.offset() < end) {
    Frame frame;
    const absl::StatusOr<bool> found = reader.Next(&frame);
    if (!found.ok()) return found.status();
    if (!*found) {
      return DataLossAt(reader.path(), reader.offset(),
                        "cannot read back what was written");
    }
    absl::Status visited;
    ForEachRecord(frame, [&](std::string_view record) {
      if (visited.ok()) visited = visit(index++, record);
    });
    if (!visited.ok()) return visited;
  }
  return absl::OkStatus();
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
