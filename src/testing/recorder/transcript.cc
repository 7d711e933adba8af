// SPDX-License-Identifier: Apache-2.0

#include "src/testing/recorder/transcript.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <vector>

#include "src/testing/recorder/txn_recorder.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

thread_local std::vector<TranscriptSource*> transcript_sources;

}  // namespace

std::unique_ptr<Transcript> NewTranscript(std::string_view name) {
  return transcript_sources.empty() ? nullptr
                                    : transcript_sources.back()->New(name);
}

TranscriptSource::TranscriptSource() {
#ifdef TRIVET_HAS_TXN
  InstallTxnRecorder();
#endif
  transcript_sources.push_back(this);
}

TranscriptSource::~TranscriptSource() {
  transcript_sources.erase(
      std::find(transcript_sources.begin(), transcript_sources.end(), this));
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
