# SPDX-License-Identifier: Apache-2.0
# Included by the presets that build quickly. Parsing abseil and GoogleTest takes
# most of a file's compile time, so several files are compiled as one.
set(CMAKE_UNITY_BUILD ON CACHE BOOL "")
set(CMAKE_UNITY_BUILD_BATCH_SIZE 64 CACHE STRING "")
