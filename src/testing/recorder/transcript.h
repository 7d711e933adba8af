// SPDX-License-Identifier: Apache-2.0
//
// Transcript: a text sink for the recorded steps of one state machine.
//
//   driver opens --> ScriptWriter --> NewTranscript --> TranscriptSource
//
// Thread safety: a source serves the thread that created it. A transcript is
// thread-compatible.

#ifndef TRIVET_SRC_TESTING_RECORDER_TRANSCRIPT_H_
#define TRIVET_SRC_TESTING_RECORDER_TRANSCRIPT_H_

#include <memory>
#include <string>
#include <string_view>

#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

class Transcript {
 public:
  virtual ~Transcript() = default;

  // The current time, formatted for a comment in the script.
  virtual std::string Now() const = 0;

  virtual void Add(std::string_view text) = 0;
};

// Starts a transcript for one incarnation of the role `name`. Returns nullptr
// if recording is off.
TRIVET_EXPORT std::unique_ptr<Transcript> NewTranscript(std::string_view name);

// While a source exists, drivers opened on its thread are recorded. If there
// are several, the newest is used. Only for the simulator and tests.
class TRIVET_EXPORT TranscriptSource {
 public:
  TranscriptSource();
  virtual ~TranscriptSource();
  TranscriptSource(const TranscriptSource&) = delete;
  TranscriptSource& operator=(const TranscriptSource&) = delete;

  virtual std::unique_ptr<Transcript> New(std::string_view name) = 0;
};

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_TESTING_RECORDER_TRANSCRIPT_H_
