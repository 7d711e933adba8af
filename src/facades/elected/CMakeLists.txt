# SPDX-License-Identifier: Apache-2.0
# Elected roles with every store that is built.
trivet_library(
  NAME elected
  SOURCES roles_from_url.cc
  HEADERS adapters/elected
  PUBLIC_DEPS trivet::roles trivet::backends trivet::file
  PRIVATE_DEPS absl::cord)
