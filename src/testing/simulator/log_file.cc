// SPDX-License-Identifier: Apache-2.0

#include "src/testing/simulator/log_file.h"

#include <cstdint>
#include <string_view>

#include "src/testing/simulator/dice.h"
#include "src/testing/simulator/node.h"
#include "src/testing/simulator/trace.h"
#include "src/testing/simulator/world.h"
#include "trivet/host/log_store.h"
#include "trivet/testing/fault_options.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

bool AcceptTrim(Process* process, std::string_view log, uint64_t hash,
                Epoch epoch, LogIndex first_needed, SharedFile* file) {
  if (!process->alive() || epoch != file->epoch) return false;
  World* const world = process->world();
  const std::string_view source = process->node()->name();
  if (world->Strikes(Chance::kTrimIgnored, world->faults().trim_ignored, hash,
                     file->trims++, source, log)) {
    return false;
  }
  world->trace().Add(world->now(), TraceKind::kTrim, source, log, first_needed,
                     0);
  return true;
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
