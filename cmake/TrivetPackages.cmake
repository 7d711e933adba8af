# SPDX-License-Identifier: Apache-2.0
# Configures `cpack`, which packs the installed files as a .deb and a .tar.gz.
set(CPACK_GENERATOR TGZ)
find_program(TRIVET_DPKG dpkg)
mark_as_advanced(TRIVET_DPKG)
if(TRIVET_DPKG)
  list(APPEND CPACK_GENERATOR DEB)
endif()
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_PACKAGE_VENDOR "The trivet project")
set(CPACK_PACKAGE_CONTACT "The trivet project")
set(CPACK_PACKAGE_DESCRIPTION "C++17 libraries, headers and the trivet tool.")
set(CPACK_SYSTEM_NAME ${CMAKE_SYSTEM_NAME}-${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_STRIP_FILES ON)
set(CPACK_SOURCE_GENERATOR TGZ)
set(CPACK_SOURCE_IGNORE_FILES "/[.]git/" "^${PROJECT_SOURCE_DIR}/build/")

set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)  # Needs the packages dpkg-dev and file.
set(CPACK_DEBIAN_PACKAGE_DEPENDS libabsl-dev)
# An adapter's client library is needed only to link that adapter.
get_property(clients GLOBAL PROPERTY TRIVET_DEBIAN_CLIENTS)
list(JOIN clients ", " CPACK_DEBIAN_PACKAGE_RECOMMENDS)
include(CPack)
