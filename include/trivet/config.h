// SPDX-License-Identifier: Apache-2.0
//
// trivet's version and export macro.
//
// A program that builds with one release builds with every later one. The
// binary interface may change with the minor version, and the inline namespace
// changes with it.
//
// The version appears here, in CMakeLists.txt and in the name of the inline
// namespace. tests/tidy checks that the three agree.

#ifndef TRIVET_CONFIG_H_
#define TRIVET_CONFIG_H_

#define TRIVET_VERSION_MAJOR 0
#define TRIVET_VERSION_MINOR 1
#define TRIVET_VERSION_PATCH 0
#define TRIVET_VERSION_STRING "0.1.0"

// Exports a symbol from a shared library. All other symbols are hidden.
#if defined(__GNUC__)
#define TRIVET_EXPORT __attribute__((visibility("default")))
#else
#define TRIVET_EXPORT
#endif

#endif  // TRIVET_CONFIG_H_
