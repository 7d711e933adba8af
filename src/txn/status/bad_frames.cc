// SPDX-License-Identifier: Apache-2.0

#include "src/txn/status/bad_frames.h"

#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/mutex.h"
#include "src/internal/quoted.h"
#include "src/txn/codec.h"
#include "src/txn/peer_table.h"
#include "src/txn/status/role_problems.h"
#include "trivet/host/monotonic_time.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

constexpr size_t kBadSendersMax = 8;
constexpr absl::Duration kBadFrameLifetime = absl::Minutes(2);

std::string DescribeBadFrame(const std::string& sender, BadFrame frame) {
  const std::string dropped =
      absl::StrCat("it has dropped a message from ", sender, " with version ",
                   frame.version);
  if (!frame.type.has_value()) {
    return dropped +
           ", because its size or checksum is wrong; check that the transport "
           "delivers each payload whole and unchanged";
  }
  return absl::StrCat(dropped, " and type ", *frame.type,
                      ", which trivet " TRIVET_VERSION_STRING
                      " cannot decode; if the sender runs a newer release, "
                      "follow that release's upgrade steps");
}

}  // namespace

void BadFrames::Note(std::string_view sender, BadFrame frame,
                     MonotonicTime now) {
  const std::string quoted = Quoted(sender, PeerTable::kNameBytesMax);
  const MutexLock lock(&mu_);
  for (auto at = senders_.begin(); at != senders_.end();)
    at = now >= at->second.forget_at ? senders_.erase(at) : std::next(at);
  if (senders_.size() < kBadSendersMax || senders_.count(quoted) > 0)
    senders_[quoted] = {frame, now + kBadFrameLifetime};
}

void BadFrames::Warn(MonotonicTime now, RoleReport* report) const {
  const MutexLock lock(&mu_);
  for (const auto& [sender, last] : senders_) {
    if (now >= last.forget_at) continue;
    report->Warn({"bad_message", DescribeBadFrame(sender, last.frame), sender});
  }
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
