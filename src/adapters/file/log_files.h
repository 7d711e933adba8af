// SPDX-License-Identifier: Apache-2.0
//
// LogFiles: the segment files of a log, with synchronous operations to claim,
// append, sync and trim.
//
//   directory/lock                    held while the log is open
//             0000000000000007.log    segments, oldest first
//             0000000000000008.log
//             trivet-segment.new      a segment being created
//
// A segment gets its final name only after it and its predecessor are durable.
// Segments are removed oldest first, and only after all later data is durable.
// A crash can therefore tear only the tail of the last segment.
//
// After an error every call fails with it, until Claim succeeds.
//
// Thread safety: thread-compatible.

#ifndef TRIVET_SRC_ADAPTERS_FILE_LOG_FILES_H_
#define TRIVET_SRC_ADAPTERS_FILE_LOG_FILES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/adapters/file/directory.h"
#include "src/adapters/file/file_ops.h"
#include "src/adapters/file/segment.h"
#include "trivet/config.h"
#include "trivet/host/log_store.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class TRIVET_EXPORT LogFiles {
 public:
  // See FileLogStore::Create and Open. REQUIRES: `segment_size` is valid.
  static absl::StatusOr<std::unique_ptr<LogFiles>> Create(
      FileOps* ops, std::string directory, uint64_t segment_size);
  static absl::StatusOr<std::unique_ptr<LogFiles>> Open(FileOps* ops,
                                                        std::string directory,
                                                        uint64_t segment_size);
  ~LogFiles();

  // Visits the retained records without locking or changing the log. Try again
  // after an error, which a concurrent trim or claim can cause.
  static absl::Status Read(FileOps* ops, std::string path,
                           LogStore::Visitor visit);

  // Returns the path of a segment that a claim had replaced, and that has come
  // back, as from a backup. Returns "" if there is none, or after an error.
  static std::string FindReturned(FileOps* ops, std::string path);

  // The records that a claim retained.
  struct TRIVET_EXPORT Retained {
    std::shared_ptr<const File> file;
    SegmentHeader segment;
    uint64_t end;

    absl::Status Visit(LogStore::Visitor visit) const;
  };

  // Reads the log and writes the epoch and all retained records to a new
  // segment. On success, that segment is durable and is the only one.
  // REQUIRES: epoch > last_epoch().
  absl::StatusOr<Retained> Claim(Epoch epoch);

  // Buffers a record. It is written by the next Flush and durable after the
  // next Sync, at the latest.
  // REQUIRES: the record fits in a segment.
  absl::Status Add(std::string_view record);
  absl::Status Flush();
  absl::Status Sync();

  // Writes a mark, which shows recovery how far the log was synced.
  absl::Status Mark();

  // Removes the segments that hold only records before `first_needed`.
  absl::Status Trim(LogIndex first_needed);

  const std::string& log_id() const { return log_id_; }
  Epoch last_epoch() const { return last_epoch_; }
  LogIndex next_index() const { return next_index_; }
  uint64_t syncs() const { return syncs_; }
  uint64_t segments() const { return segments_made_; }

 private:
  struct Segment {
    std::shared_ptr<const File> file;
    SegmentHeader header;
  };
  // The result of reading the segments.
  struct Scan {
    LogIndex next_index = 1;
    LogIndex first_needed = 1;
    LogIndex synced_index = 0;   // The highest in any valid frame.
    std::vector<uint64_t> ends;  // Of the valid frames in each segment.
  };

  LogFiles(std::unique_ptr<Directory> directory, uint64_t segment_size);

  // The numbers of all segments in the directory, ascending.
  absl::StatusOr<std::vector<uint64_t>> SegmentNumbers() const;

  // Opens the segments that make up the log, oldest first. It begins at the
  // newest one that has starts_log set.
  absl::StatusOr<std::vector<Segment>> OpenSegments() const;
  absl::StatusOr<Segment> OpenSegment(uint64_t number) const;

  absl::StatusOr<Scan> ReadAll(const std::vector<Segment>& segments,
                               bool check_tail = true) const;
  absl::Status ReadSegment(const Segment& segment, bool is_last,
                           Scan* scan) const;
  absl::Status CheckTail(SegmentReader* reader, const Scan& scan) const;

  absl::StatusOr<Retained> Rewrite(Epoch epoch, const std::vector<Segment>& old,
                                   const Scan& scan);
  absl::Status CopyFrom(const Segment& segment, LogIndex from);
  absl::Status RemoveAllBefore(uint64_t number);

  // Creates a segment with `header` and the frames that `fill` writes, and
  // makes it the current one.
  absl::Status CreateSegment(SegmentHeader header,
                             absl::FunctionRef<absl::Status()> fill);
  absl::Status WriteTemporarySegment(absl::FunctionRef<absl::Status()> fill);
  void Buffer(std::string_view record);
  absl::Status Roll();
  absl::Status WriteFrame();
  absl::Status Stop(absl::Status why);

  const std::unique_ptr<Directory> directory_;
  const uint64_t segment_size_;
  std::string log_id_;
  Epoch last_epoch_ = 0;
  absl::Status stopped_;  // OK while the log is usable.

  // The segments in use, oldest first; the last one is written to.
  std::deque<SegmentHeader> live_;
  std::shared_ptr<File> current_;
  uint64_t offset_ = 0;  // Where the next frame goes.
  bool has_unsynced_ = false;

  std::string body_;         // The body of the next frame.
  uint32_t records_ = 0;     // The number of records in body_.
  LogIndex next_index_ = 1;  // The index that Add assigns next.
  LogIndex synced_index_ = 0;
  LogIndex marked_index_ = 0;  // The last synced_index_ written to the file.
  LogIndex first_needed_ = 1;

  uint64_t syncs_ = 0;
  uint64_t segments_made_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_FILE_LOG_FILES_H_
