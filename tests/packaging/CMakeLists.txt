# SPDX-License-Identifier: Apache-2.0
# The package, used by strangers: see cmake/TrivetStranger.cmake.
#
# stranger/use_COMPONENT.cc is a program for each component. The label `slow`
# stands on what CI leaves to `dev.sh check`.
include(TrivetStranger)
trivet_linkable_components(components)
get_property(not_built GLOBAL PROPERTY TRIVET_NOT_BUILT)
if(NOT TARGET trivet_ring)
  list(REMOVE_ITEM components trivet)  # Its program uses the ring.
endif()
set(stranger ${CMAKE_CURRENT_SOURCE_DIR}/stranger)

add_test(
  NAME packaging.install
  COMMAND
    ${CMAKE_COMMAND} -D BUILD=${PROJECT_BINARY_DIR} -D
    SOURCE=${PROJECT_SOURCE_DIR} -D CONFIG=$<CONFIG> -D
    STAGE=${PROJECT_BINARY_DIR}/package/staged -D PREFIX=${TRIVET_TEST_PREFIX}
    -P ${CMAKE_CURRENT_SOURCE_DIR}/install_and_move.cmake)
set_tests_properties(packaging.install PROPERTIES LABELS packaging
                                                  FIXTURES_SETUP trivet_package)

# All components at once; then each alone, which shows that it brings along what
# it stands on. A list travels through a command line with commas.
list(JOIN components "," all)
list(TRANSFORM components PREPEND use_ OUTPUT_VARIABLE programs)
trivet_stranger_test(
  NAME packaging.find_package PROJECT ${stranger} LABELS packaging
  ARGS -DCOMPONENTS=${all} RUN ${programs})
trivet_stranger_test(
  NAME packaging.find_all PROJECT ${stranger} LABELS packaging slow
  ARGS -DCOMPONENTS=${all} -DNAME_NONE=ON RUN ${programs})
foreach(component IN LISTS components)
  trivet_stranger_test(
    NAME packaging.find_${component} PROJECT ${stranger} LABELS packaging slow
    ARGS -DCOMPONENTS=${component} RUN use_${component})
endforeach()

if(TARGET trivet_cli)
  add_test(NAME packaging.tool COMMAND ${TRIVET_TEST_PREFIX}/bin/trivet --help)
  set_tests_properties(packaging.tool PROPERTIES LABELS packaging
                                                 FIXTURES_REQUIRED trivet_package)
  if(TARGET trivet_lock)
    add_test(NAME packaging.man_pages
             COMMAND grep -Pzq "(?s)SH SYNOPSIS.*SH OPTIONS.*once.-per.*SH EXAMPLES.*SH ENVIRONMENT.*SH EXIT"
                     ${TRIVET_TEST_PREFIX}/share/man/man1/trivet-lock-run.1)
    set_tests_properties(packaging.man_pages PROPERTIES LABELS packaging
                         FIXTURES_REQUIRED trivet_package)
  endif()
endif()

include(pages.cmake)

if(TARGET trivet_server AND TARGET trivet_elected AND TARGET trivet_sqlite
   AND TARGET RocksDB::for_trivet)
  set(folders $<TARGET_PROPERTY:trivet_server,INCLUDE_DIRECTORIES>)
  add_test(NAME packaging.upgrade_command
           COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_command.sh
                   ${PROJECT_SOURCE_DIR} ${CMAKE_CXX_COMPILER}
                   "-I$<JOIN:${folders},;-I>"
           COMMAND_EXPAND_LISTS)
  set_tests_properties(packaging.upgrade_command PROPERTIES LABELS "packaging;slow"
                                                            TIMEOUT 600)
else()
  message(STATUS "trivet's test packaging.upgrade_command needs gRPC, SQLite and RocksDB")
endif()

if(TARGET trivet_backends)
  foreach(when before after)
    trivet_stranger_test(
      NAME packaging.own_modules_${when} PROJECT ${CMAKE_CURRENT_SOURCE_DIR}/own_modules
      LABELS packaging slow ARGS -DWHEN=${when} RUN use_backends)
  endforeach()
endif()

# A plug-in or a binding takes all of the archives, so no symbol may be in two.
if(NOT BUILD_SHARED_LIBS)
  add_test(NAME packaging.whole_archive
           COMMAND sh -c [["$0" -shared -o "$2" -Wl,--whole-archive "$1"/libtrivet_*.a -Wl,--no-whole-archive]]
                   ${CMAKE_CXX_COMPILER} ${TRIVET_TEST_PREFIX}/${CMAKE_INSTALL_LIBDIR}
                   ${CMAKE_CURRENT_BINARY_DIR}/whole_archive.so)
  set_tests_properties(packaging.whole_archive PROPERTIES LABELS "packaging;slow"
                       FIXTURES_REQUIRED trivet_package)
endif()

trivet_stranger_test(
  NAME packaging.unloaded_plugin PROJECT ${CMAKE_CURRENT_SOURCE_DIR}/plugin
  LABELS packaging RUN unload)

trivet_stranger_test(
  NAME packaging.keeps_other_libraries PROJECT ${CMAKE_CURRENT_SOURCE_DIR}/registering
  LABELS packaging RUN registering)

add_test(NAME packaging.plain_cmake
         COMMAND sh tests/packaging/plain_cmake.sh -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
         WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
set_tests_properties(packaging.plain_cmake PROPERTIES LABELS packaging)

# What is refused, and how.
trivet_stranger_test(
  NAME packaging.unknown_component PROJECT ${stranger} LABELS packaging
  ARGS -DCOMPONENTS=warp
  EXPECT_ERROR "trivet has no component 'warp'. this one has: host ")
foreach(component IN LISTS not_built)
  trivet_stranger_test(
    NAME packaging.missing_${component} PROJECT ${stranger} LABELS packaging
    ARGS -DCOMPONENTS=${component}
    EXPECT_ERROR
      "built without its component '${component}': (configure|install) ")
endforeach()
trivet_stranger_test(
  NAME packaging.no_modules PROJECT ${PROJECT_SOURCE_DIR} LABELS packaging
  ARGS -DTRIVET_MODULES= EXPECT_ERROR "TRIVET_MODULES is empty")
trivet_stranger_test(
  NAME packaging.unknown_module PROJECT ${PROJECT_SOURCE_DIR} LABELS packaging
  ARGS -DTRIVET_MODULES=warp
  EXPECT_ERROR "TRIVET_MODULES names 'warp'")
math(EXPR next_minor "${PROJECT_VERSION_MINOR} + 1")
trivet_stranger_test(
  NAME packaging.other_minor_version PROJECT ${stranger} LABELS packaging
  ARGS -DCOMPONENTS=host -DVERSION=${PROJECT_VERSION_MAJOR}.${next_minor}
  EXPECT_ERROR "compatible with requested version")
add_test(
  NAME packaging.later_release
  COMMAND ${CMAKE_COMMAND} -D VERSION=${PROJECT_VERSION} -D
          VERSION_FILE=${PROJECT_BINARY_DIR}/package/trivet-config-version.cmake
          -P ${CMAKE_CURRENT_SOURCE_DIR}/later_release.cmake)
set_tests_properties(packaging.later_release PROPERTIES LABELS packaging)

# A missing dependency is an error only for a component that was asked for.
trivet_stranger_test(
  NAME packaging.needs_abseil PROJECT ${stranger} LABELS packaging
  ARGS -DNAME_NONE=ON -DCMAKE_DISABLE_FIND_PACKAGE_absl=ON
  EXPECT_ERROR "package: trivet's component 'host' needs the package absl")
if(TARGET trivet_sqlite AND NOT BUILD_SHARED_LIBS)
  set(no_sqlite -DCMAKE_DISABLE_FIND_PACKAGE_SQLite3=ON)
  trivet_stranger_test(
    NAME packaging.skips_unusable_component PROJECT ${stranger} LABELS packaging
    ARGS -DCOMPONENTS=lock -DNAME_NONE=ON ${no_sqlite} RUN use_lock)
  trivet_stranger_test(
    NAME packaging.names_missing_dependency PROJECT ${stranger} LABELS packaging
    ARGS -DCOMPONENTS=sqlite ${no_sqlite}
    EXPECT_ERROR "package: trivet's component 'sqlite' needs the package SQLite3")
endif()

if(TARGET trivet_rocksdb)
  set(no_rocksdb -DCMAKE_DISABLE_FIND_PACKAGE_RocksDB=ON)
  trivet_stranger_test(
    NAME packaging.others_need_no_rocksdb PROJECT ${stranger} LABELS packaging
    ARGS -DCOMPONENTS=embed -DNAME_NONE=ON ${no_rocksdb} RUN use_embed)
  trivet_stranger_test(
    NAME packaging.names_missing_rocksdb PROJECT ${stranger} LABELS packaging
    ARGS -DCOMPONENTS=rocksdb ${no_rocksdb}
    EXPECT_ERROR "package: trivet's component 'rocksdb' needs the package RocksDB")
  # `dev.sh test` does not install RocksDB, but CI's machine may have it.
  add_test(NAME packaging.tests_need_no_rocksdb
           COMMAND ${CMAKE_COMMAND} -S ${PROJECT_SOURCE_DIR} -B without_rocksdb
                   -G ${CMAKE_GENERATOR} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER}
                   "-DCMAKE_PREFIX_PATH=${CMAKE_PREFIX_PATH}" -DTRIVET_BUILD_TESTS=ON
                   ${no_rocksdb})
  set_tests_properties(packaging.tests_need_no_rocksdb PROPERTIES LABELS packaging)
endif()

# trivet_copied_example_test(WAY TOOL [LABEL]): see copied_example.sh.
function(trivet_copied_example_test way tool)
  set(test packaging.copied_example_${way})
  find_program(tool_path ${tool} NO_CACHE)
  if(NOT tool_path)
    message(STATUS "trivet's test ${test} needs ${tool}")
    return()
  endif()
  add_test(NAME ${test}
           COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/copied_example.sh ${way}
                   ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
  set(environment "CXX=${CMAKE_CXX_COMPILER}" "CXXFLAGS=${CMAKE_CXX_FLAGS}"
                  "CMAKE_GENERATOR=${CMAKE_GENERATOR}"
                  "CMAKE_BUILD_TYPE=$<CONFIG>")
  set_tests_properties(
    ${test} PROPERTIES LABELS "packaging;${ARGN}" TIMEOUT 600
                       ENVIRONMENT "${environment}" RESOURCE_LOCK cpack)
endfunction()
if(TARGET trivet_ring AND PROJECT_IS_TOP_LEVEL)
  trivet_copied_example_test(TGZ tar)
  trivet_copied_example_test(DEB dpkg-shlibdeps slow)
  trivet_copied_example_test(git git slow)
  trivet_copied_example_test(git_install git slow)
endif()

# The other ways in.
find_program(TRIVET_PKG_CONFIG pkg-config)
mark_as_advanced(TRIVET_PKG_CONFIG)
if(TRIVET_PKG_CONFIG)
  trivet_stranger_test(
    NAME packaging.pkg_config PROJECT ${stranger} LABELS packaging slow
    ARGS -DCOMPONENTS=${all} -DBY_PKG_CONFIG=ON RUN ${programs})
else()
  message(STATUS "trivet's test of its pkg-config files needs pkg-config")
endif()
set(own PROJECT ${CMAKE_CURRENT_SOURCE_DIR}/own_dependencies LABELS packaging slow
        ARGS -DTRIVET_SOURCE=${PROJECT_SOURCE_DIR})
set(abseil ${PROJECT_SOURCE_DIR}/build/abseil-source/abseil)
if(EXISTS ${abseil})
  trivet_stranger_test(NAME packaging.own_abseil ${own} -DABSEIL_SOURCE=${abseil}
                       RUN use_ring use_lock)
else()
  message(STATUS "trivet's test packaging.own_abseil needs `dev.sh deps all`")
endif()
if(TARGET trivet_grpc AND TRIVET_PKG_CONFIG)
  trivet_stranger_test(NAME packaging.own_grpc ${own} -DCMAKE_UNITY_BUILD=ON
                       RUN use_grpc)
endif()
if(TRIVET_RE2_LIBRARY AND TRIVET_PKG_CONFIG)  # RE2 has no CMake package, as on Debian.
  add_test(NAME packaging.find_re2
           COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/find_re2.sh
                   ${TRIVET_TEST_PREFIX}/${CMAKE_INSTALL_LIBDIR}/cmake/trivet
                   -G ${CMAKE_GENERATOR} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER})
  set_tests_properties(packaging.find_re2 PROPERTIES LABELS "packaging;slow"
                       FIXTURES_REQUIRED trivet_package)
endif()
set(parent PROJECT ${CMAKE_CURRENT_SOURCE_DIR}/parent_export LABELS packaging slow
           ARGS -DTRIVET_SOURCE=${PROJECT_SOURCE_DIR})
trivet_stranger_test(NAME packaging.parent_export ${parent} -DTRIVET_INSTALL=ON
                     RUN use_host)
trivet_stranger_test(NAME packaging.parent_export_needs_install ${parent}
                     EXPECT_ERROR "trivet_host. that is not in any export set")
foreach(way add_subdirectory fetch_content)
  trivet_stranger_test(
    NAME packaging.${way} PROJECT ${CMAKE_CURRENT_SOURCE_DIR}/bundled
    LABELS packaging slow
    ARGS -DWAY=${way} -DTRIVET_SOURCE=${PROJECT_SOURCE_DIR}
         -DBUILD_SHARED_LIBS=${BUILD_SHARED_LIBS}
    RUN bundled)
endforeach()
