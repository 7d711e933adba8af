// SPDX-License-Identifier: Apache-2.0

#include "src/testing/simulator/trace.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/internal/strings.h"
#include "src/testing/simulator/dice.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

std::string SimTimeText(int64_t now) {
  char text[40];
  std::snprintf(text, sizeof(text), "%lld.%06llds",
                static_cast<long long>(now / 1'000'000'000),
                static_cast<long long>(now / 1000 % 1'000'000));
  return text;
}

void Trace::Add(int64_t now, TraceKind what, std::string_view source,
                std::string_view target, uint64_t x, uint64_t y,
                std::string text) {
  Count(now, static_cast<uint64_t>(what));
  hash_ = Combine(hash_ ^ NameHash(source), NameHash(target));
  hash_ = Combine(hash_ ^ x, y);
  // Payload descriptions are not hashed, so that enabling them keeps the hash.
  const bool describes =
      what == TraceKind::kSend || what == TraceKind::kDeliver;
  if (!text.empty() && !describes) hash_ = Combine(hash_, NameHash(text));
  if (lines_.size() == kLinesMax) lines_.pop_front();
  lines_.push_back({now, what, source, target, x, y, std::move(text)});
}

void Trace::Count(int64_t now, uint64_t number) {
  hash_ = Combine(hash_ ^ static_cast<uint64_t>(now), number);
}

std::string Trace::Tail(size_t lines) const {
  std::string text;
  for (size_t i = lines_.size() - std::min(lines, lines_.size());
       i < lines_.size(); ++i) {
    absl::StrAppend(&text, SimTimeText(lines_[i].now), " ", Render(lines_[i]),
                    "\n");
  }
  return text;
}

std::string Trace::Render(const Line& line) {
  const auto source = Sv(line.source);
  const auto target = Sv(line.target);
  const auto envelope = [&](const char* verb) {
    return absl::StrCat(verb, " ", source, " -> ", target, " ", line.x,
                        " bytes #", absl::Hex(line.y & 0xFFFF, absl::kZeroPad4),
                        line.text.empty() ? "" : " ", line.text);
  };
  switch (line.what) {
    case TraceKind::kStart:
      return absl::StrCat("start ", source, " #", line.x);
    case TraceKind::kNotStarted:
      return absl::StrCat("did not start ", source);
    case TraceKind::kCrash:
      return absl::StrCat("crash ", source);
    case TraceKind::kPowerLoss:
      return absl::StrCat("power loss ", source);
    case TraceKind::kPause:
      return absl::StrCat("pause ", source, " for ",
                          absl::FormatDuration(absl::Nanoseconds(line.x)));
    case TraceKind::kSend:
      return envelope("send");
    case TraceKind::kDeliver:
      return envelope("deliver");
    case TraceKind::kNoReceiver:
      return absl::StrCat("nobody there: ", source, " -> ", target);
    case TraceKind::kRequest:
      return absl::StrCat("ask ", source, " -> ", target, " #", line.x);
    case TraceKind::kReply:
      return absl::StrCat("answer ", source, " -> ", target, " #", line.x);
    case TraceKind::kAppend:
      return absl::StrCat("append ", source, " ", target, " from ", line.x,
                          ", ", line.y, " records");
    case TraceKind::kSynced:
      return absl::StrCat("durable ", source, " ", target, " up to ", line.x);
    case TraceKind::kFenced:
      return absl::StrCat("fenced ", source, " ", target, " epoch ", line.x,
                          " by ", line.y);
    case TraceKind::kClaim:
      return absl::StrCat("claim ", source, " ", target, " epoch ", line.x,
                          ", ", line.y, " records");
    case TraceKind::kTrim:
      return absl::StrCat("trim ", source, " ", target, " before ", line.x);
    case TraceKind::kCut:
      return absl::StrCat("cut ", source, " -> ", target);
    case TraceKind::kHeal:
      return "heal";
    case TraceKind::kCalm:
      return "calm: no more faults";
    case TraceKind::kFault:
      return absl::StrCat("fault: ", line.text, " ", source,
                          target.empty() ? "" : " -> ", target);
    case TraceKind::kNote:
      return line.text;
  }
  return {};
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
