# SPDX-License-Identifier: Apache-2.0
# Sets `patches` to the planted bugs and `patched_files` to what they change.
file(GLOB patches ${CMAKE_CURRENT_LIST_DIR}/patches/*.patch)
set(patched_files "")
foreach(patch IN LISTS patches)
  file(STRINGS ${patch} headers REGEX "^--- a/")
  list(APPEND patched_files ${headers})
endforeach()
list(TRANSFORM patched_files REPLACE "^--- a/" "")
list(REMOVE_DUPLICATES patched_files)
