# SPDX-License-Identifier: Apache-2.0
# hiredis::hiredis, of a hiredis with or without a CMake package of its own.
include("${CMAKE_CURRENT_LIST_DIR}/TrivetOwnModule.cmake")
if(_trivet_other_module)
  return()
endif()
if(TARGET hiredis::hiredis)  # It was found before.
  set(hiredis_FOUND TRUE)
  return()
endif()
find_package(hiredis CONFIG QUIET)
if(NOT TARGET hiredis::hiredis)
  # A project's own module may give the usual names another meaning.
  find_path(TRIVET_HIREDIS_INCLUDE_DIR hiredis/hiredis.h HINTS ${HIREDIS_INCLUDE_DIR})
  find_library(HIREDIS_LIBRARY hiredis)
  mark_as_advanced(TRIVET_HIREDIS_INCLUDE_DIR HIREDIS_LIBRARY)
  include(FindPackageHandleStandardArgs)
  find_package_handle_standard_args(
    hiredis REQUIRED_VARS HIREDIS_LIBRARY TRIVET_HIREDIS_INCLUDE_DIR)
  if(hiredis_FOUND)
    add_library(hiredis::hiredis UNKNOWN IMPORTED)
    set_target_properties(
      hiredis::hiredis
      PROPERTIES IMPORTED_LOCATION "${HIREDIS_LIBRARY}"
                 INTERFACE_INCLUDE_DIRECTORIES "${TRIVET_HIREDIS_INCLUDE_DIR}")
  endif()
endif()
