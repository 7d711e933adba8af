// SPDX-License-Identifier: Apache-2.0
//
// Transcripts: streams the scripts of a World's state machines to a ScriptSink.
//
// Thread safety: none, like World.

#ifndef TRIVET_SRC_TESTING_RECORDER_TRANSCRIPTS_H_
#define TRIVET_SRC_TESTING_RECORDER_TRANSCRIPTS_H_

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "src/testing/recorder/transcript.h"
#include "trivet/config.h"
#include "trivet/testing/history.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class World;

class Transcripts final : public TranscriptSource {
 public:
  // `world` must outlive this object. `write` is called only while the world
  // runs.
  Transcripts(const World* world, testing::ScriptSink write)
      : world_(world), write_(std::move(write)) {}

  std::unique_ptr<Transcript> New(std::string_view name) override;

 private:
  class SinkTranscript;

  const World* const world_;
  const testing::ScriptSink write_;
  uint64_t count_ = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_RECORDER_TRANSCRIPTS_H_
