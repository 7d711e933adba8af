// SPDX-License-Identifier: Apache-2.0
//
// The headers that most files include. Parsing them takes longer than the rest
// of a file, so CI does it once: for clang-tidy, and for the test programs.

// IWYU pragma: begin_keep
#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <thread>
#include <unordered_map>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#ifdef GTEST_HAS_PTHREAD
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#endif
// IWYU pragma: end_keep
