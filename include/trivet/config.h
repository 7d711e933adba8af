// SPDX-License-Identifier: Apache-2.0
//
// trivet's version, and the macros that all of its headers use.
//
// The README states what stays compatible between releases. The binary
// interface (ABI) may change with each minor version. Each minor version
// therefore has its own inline namespace and soname, so that a program that is
// already built keeps loading the version that it was linked with.

#ifndef TRIVET_CONFIG_H_
#define TRIVET_CONFIG_H_

// The only place that states the version. CMakeLists.txt reads these lines.
#define TRIVET_VERSION_MAJOR 0
#define TRIVET_VERSION_MINOR 14
#define TRIVET_VERSION_PATCH 0

// A string literal: "MAJOR.MINOR.PATCH".
#define TRIVET_VERSION_STRING TRIVET_INTERNAL_VERSION(TRIVET_INTERNAL_DOTTED)

// Open and close the inline namespace vMAJOR_MINOR, inside `namespace trivet`.
#define TRIVET_NAMESPACE_BEGIN \
  inline namespace TRIVET_INTERNAL_VERSION(TRIVET_INTERNAL_NAME) {
#define TRIVET_NAMESPACE_END }

// Exports a symbol from a shared library. All other symbols are hidden. On
// Windows the libraries are always static.
#if defined(__GNUC__) && !defined(_WIN32)
#define TRIVET_EXPORT __attribute__((visibility("default")))
#else
#define TRIVET_EXPORT
#endif

// These macros go through TRIVET_INTERNAL_APPLY so that the preprocessor
// expands the three version macros to numbers before it quotes or joins them.
#define TRIVET_INTERNAL_VERSION(format)                                     \
  TRIVET_INTERNAL_APPLY(format, TRIVET_VERSION_MAJOR, TRIVET_VERSION_MINOR, \
                        TRIVET_VERSION_PATCH)
#define TRIVET_INTERNAL_APPLY(format, x, y, z) format(x, y, z)
#define TRIVET_INTERNAL_DOTTED(x, y, z) #x "." #y "." #z
#define TRIVET_INTERNAL_NAME(x, y, z) v##x##_##y

#endif  // TRIVET_CONFIG_H_
