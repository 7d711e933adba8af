# SPDX-License-Identifier: Apache-2.0
# The consistent-hash ring. xxHash is compiled into the library, so users do not
# need to link it.
trivet_library(
  NAME ring
  SOURCES batch.cc bounded_load.cc builder.cc compatible_placement.cc crc32.cc
          hash_ring.cc key_hash.cc lookup.cc md5.cc members.cc race.cc
          ring_diff.cc ring_rep.cc shared_ring.cc shares.cc token.cc
  PUBLIC_DEPS absl::core_headers absl::function_ref absl::span absl::status
              absl::statusor
  PRIVATE_DEPS absl::int128 absl::strings absl::time)
target_include_directories(trivet_ring SYSTEM
                           PRIVATE ${TRIVET_XXHASH_INCLUDE_DIR})
# Point counts depend on exact rounding; see Rounded() in that file.
set_source_files_properties(compatible_placement.cc
                            PROPERTIES COMPILE_OPTIONS
                                       $<IF:$<BOOL:${MSVC}>,/fp:precise,-fno-fast-math>)
