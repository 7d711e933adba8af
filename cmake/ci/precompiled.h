// SPDX-License-Identifier: Apache-2.0
//
// The headers that most tests include. CI parses them once for clang-tidy, and
// once for the test programs of each build.

#include <filesystem>
#include <fstream>
#include <future>
#include <iostream>
#include <thread>
#include <unordered_map>

#include "absl/container/btree_map.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "precompiled_library.h"
