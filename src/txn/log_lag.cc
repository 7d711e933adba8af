// SPDX-License-Identifier: Apache-2.0

#include "src/txn/log_lag.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {
namespace {

thread_local LogLag current;

}  // namespace

LogLag LogLag::Current() { return current; }

ShortLogLag::ShortLogLag(LogLag lag) : before_(current) { current = lag; }

ShortLogLag::~ShortLogLag() { current = before_; }

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
