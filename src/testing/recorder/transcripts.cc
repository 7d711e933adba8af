// SPDX-License-Identifier: Apache-2.0

#include "src/testing/recorder/transcripts.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/internal/strings.h"
#include "src/testing/recorder/transcript.h"
#include "src/testing/simulator/node.h"
#include "src/testing/simulator/trace.h"
#include "src/testing/simulator/world.h"
#include "trivet/testing/sim_host.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

// Makes `name` safe for use in a file name.
std::string FileWord(std::string_view name) {
  std::string word(name);
  for (char& c : word) {
    if (!absl::ascii_isalnum(static_cast<unsigned char>(c))) c = '_';
  }
  return word;
}

}  // namespace

class Transcripts::SinkTranscript final : public Transcript {
 public:
  SinkTranscript(const Transcripts* owner, std::string script)
      : owner_(owner), script_(std::move(script)) {}

  std::string Now() const override {
    return SimTimeText(owner_->world_->now());
  }
  void Add(std::string_view text) override { owner_->write_(script_, text); }

 private:
  const Transcripts* const owner_;
  const std::string script_;
};

std::unique_ptr<Transcript> Transcripts::New(std::string_view name) {
  const Process* const process = world_->running();
  const std::string_view host =
      process != nullptr ? process->node()->name() : testing::SimHost::kWorld;
  const uint64_t start = process != nullptr ? process->node()->starts() : 0;
  auto transcript = std::make_unique<SinkTranscript>(
      this, absl::StrCat(absl::Dec(++count_, absl::kZeroPad3), "_",
                         FileWord(name), "_on_", FileWord(host)));
  transcript->Add(absl::StrCat("# Seed ", world_->dice().seed(), ", at ",
                               transcript->Now(), ": opened on ", Sv(host),
                               ", start ", start, ".\n"));
  return transcript;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
