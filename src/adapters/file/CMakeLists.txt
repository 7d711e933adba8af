# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME file
  SOURCES directory.cc
          file_log_store.cc
          file_ops.cc
          file_versioned_store.cc
          folder_watch.cc log_files.cc
          log_writer.cc
          register_record.cc
          segment.cc
  PUBLIC_DEPS trivet::host)
