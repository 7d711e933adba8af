# SPDX-License-Identifier: Apache-2.0
# libmariadb::libmariadb: MariaDB Connector/C, which has no CMake package.
include("${CMAKE_CURRENT_LIST_DIR}/TrivetOwnModule.cmake")
if(_trivet_other_module)
  return()
endif()

# vcpkg and Conan each add one. Only these list what the static library links.
find_package(unofficial-libmariadb CONFIG QUIET)
find_package(mariadb-connector-c CONFIG QUIET)
foreach(_trivet_mariadb unofficial::libmariadb
                        mariadb-connector-c::mariadb-connector-c)
  if(TARGET ${_trivet_mariadb})
    if(NOT TARGET libmariadb::libmariadb)
      add_library(libmariadb::libmariadb INTERFACE IMPORTED)
      target_link_libraries(libmariadb::libmariadb INTERFACE ${_trivet_mariadb})
    endif()
    set(libmariadb_FOUND TRUE)
    return()
  endif()
endforeach()

find_path(LIBMARIADB_INCLUDE_DIR mariadb_version.h PATH_SUFFIXES mariadb mysql)
find_library(LIBMARIADB_LIBRARY mariadb PATH_SUFFIXES mariadb)
mark_as_advanced(LIBMARIADB_INCLUDE_DIR LIBMARIADB_LIBRARY)
if(LIBMARIADB_INCLUDE_DIR)
  file(STRINGS ${LIBMARIADB_INCLUDE_DIR}/mariadb_version.h libmariadb_VERSION
       REGEX "define MARIADB_PACKAGE_VERSION ")
  string(REGEX MATCH "[0-9.]+" libmariadb_VERSION "${libmariadb_VERSION}")
endif()
include(FindPackageHandleStandardArgs)
find_package_handle_standard_args(
  libmariadb REQUIRED_VARS LIBMARIADB_LIBRARY LIBMARIADB_INCLUDE_DIR
  VERSION_VAR libmariadb_VERSION)
if(libmariadb_FOUND AND NOT TARGET libmariadb::libmariadb)
  add_library(libmariadb::libmariadb UNKNOWN IMPORTED)
  set_target_properties(
    libmariadb::libmariadb
    PROPERTIES IMPORTED_LOCATION "${LIBMARIADB_LIBRARY}"
               INTERFACE_INCLUDE_DIRECTORIES "${LIBMARIADB_INCLUDE_DIR}")
endif()
