# SPDX-License-Identifier: Apache-2.0
# The component has only headers, so it is installed even where RocksDB is missing.
# The project that links it supplies RocksDB; see cmake/TrivetFindRocksDB.cmake.
trivet_library(
  NAME rocksdb
  HEADERS internal/rocksdb
  PUBLIC_DEPS trivet::embed absl::cleanup absl::strings RocksDB::for_trivet)
