# SPDX-License-Identifier: Apache-2.0
set(largest "")
if(CMAKE_BUILD_TYPE STREQUAL "Release"
   AND NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize=")
  set(largest RingBuilder.Accepts2To24Points)
endif()

# model.cc and foreign_model.cc are second implementations of the placements, so
# they need xxHash too.
trivet_test(
  NAME ring_test QUICK
  SOURCES batch_test.cc bounded_load_test.cc build_test.cc change_test.cc diff_test.cc
          digest_test.cc even_golden_test.cc even_test.cc
          foreign_model.cc foreign_ring_test.cc foreign_test.cc
          golden_test.cc hash_tag_test.cc key_hash_test.cc
          lookup_test.cc model.cc movement_test.cc shared_ring_test.cc
          tie_test.cc vnodes_test.cc walk_test.cc zone_diff_test.cc
  DEPS trivet::ring absl::strings
  LONG RingChange.AnyChain* RingChange.InTheMemory* RingForeign.PointsAre*
       RingVnodes.AreExactForUniform* *.AnswersAsTheModel/* ${largest})
target_include_directories(ring_test SYSTEM PRIVATE ${TRIVET_XXHASH_INCLUDE_DIR})
if(largest)
  target_compile_definitions(ring_test PRIVATE TRIVET_TEST_LARGEST_RING)
endif()

if(NOT TRIVET_ALL_TESTS)
  return()
endif()

# Alone, because it replaces operator new. It asks glibc for the size of a block.
if(NOT TRIVET_PORTABLE_ONLY)
  trivet_test(
    NAME ring_allocation_test
    SOURCES allocation_test.cc model.cc
    DEPS trivet::ring)
  target_include_directories(ring_allocation_test SYSTEM
                             PRIVATE ${TRIVET_XXHASH_INCLUDE_DIR})
endif()

# Without a library, as `dev.sh check processors` builds it for others.
add_executable(
  ring_processor_check
  processor_check.cc ${PROJECT_SOURCE_DIR}/src/ring/crc32.cc
  ${PROJECT_SOURCE_DIR}/src/ring/md5.cc ${PROJECT_SOURCE_DIR}/src/ring/race.cc
  ${PROJECT_SOURCE_DIR}/src/ring/token.cc)
trivet_compile_options(ring_processor_check)
target_include_directories(ring_processor_check PRIVATE ${PROJECT_SOURCE_DIR}
                                                ${PROJECT_SOURCE_DIR}/include)
target_include_directories(ring_processor_check SYSTEM
                           PRIVATE ${TRIVET_XXHASH_INCLUDE_DIR})
add_dependencies(sanitized ring_processor_check)
add_test(NAME RingProcessor.FindsWhatEveryOtherFinds
         COMMAND ring_processor_check WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
set_tests_properties(RingProcessor.FindsWhatEveryOtherFinds PROPERTIES LABELS
                                                                       unit)
