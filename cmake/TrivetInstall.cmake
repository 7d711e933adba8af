# SPDX-License-Identifier: Apache-2.0
# The package: for every component one file of CMake targets and one of
# pkg-config; one config file that loads what was asked for.
#
# Everything is derived from what the rooms said to trivet_library. Nothing
# installed names this tree or the prefix, so a prefix can be moved.
include(CMakePackageConfigHelpers)

set(cmake_dir ${CMAKE_INSTALL_LIBDIR}/cmake/trivet)
set(pkgconfig_dir ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

# What a consumer of `component` has to link: everything public, and everything
# private too if the component is an archive.
function(trivet_consumer_deps component out)
  get_property(deps GLOBAL PROPERTY TRIVET_${component}_PUBLIC_DEPS)
  get_target_property(type trivet_${component} TYPE)
  if(type STREQUAL STATIC_LIBRARY)
    get_property(private GLOBAL PROPERTY TRIVET_${component}_PRIVATE_DEPS)
    list(APPEND deps ${private})
  endif()
  set(${out} ${deps} PARENT_SCOPE)
endfunction()

# The components that `component` stands on, lowest first, and itself.
function(trivet_component_closure component out)
  set(closure "")
  trivet_consumer_deps(${component} deps)
  foreach(dep IN LISTS deps)
    if(dep MATCHES "^trivet::(.+)$")
      trivet_component_closure(${CMAKE_MATCH_1} below)
      list(APPEND closure ${below})
    endif()
  endforeach()
  list(APPEND closure ${component})
  list(REMOVE_DUPLICATES closure)
  set(${out} ${closure} PARENT_SCOPE)
endfunction()

# trivet-COMPONENT.pc, or trivet.pc. Every abseil target ABSL::X has a pkg-config file absl_X.
# It lists trivet's other libraries itself and requires each package once, because
# pkgconf 1.8 walks abseil's files anew for each path that leads to them.
function(trivet_install_pkgconfig component)
  file(RELATIVE_PATH PC_PREFIX ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig
       ${CMAKE_INSTALL_PREFIX})
  foreach(kind INCLUDEDIR LIBDIR)  # Either may be absolute.
    file(RELATIVE_PATH PC_${kind} ${CMAKE_INSTALL_PREFIX} ${CMAKE_INSTALL_FULL_${kind}})
  endforeach()
  set(PC_NAME trivet-${component})
  set(PC_OPTIONS "")
  if(component STREQUAL "trivet")
    set(PC_NAME trivet)
  endif()
  set(PC_LIBS "")
  set(PC_REQUIRES "")
  set(all_deps "")
  trivet_component_closure(${component} closure)
  if(host IN_LIST closure AND NOT WIN32 AND NOT APPLE)
    string(APPEND PC_OPTIONS " -Wl,-z,nodelete")  # See src/host/CMakeLists.txt.
  endif()
  foreach(part IN LISTS closure)
    get_target_property(type trivet_${part} TYPE)
    if(NOT type STREQUAL INTERFACE_LIBRARY)
      string(PREPEND PC_LIBS " -ltrivet_${part}")
    endif()
    trivet_consumer_deps(${part} deps)
    list(PREPEND all_deps ${deps})
  endforeach()
  list(FILTER all_deps EXCLUDE REGEX "^(trivet|Boost)::")  # Boost has no .pc file.
  list(REMOVE_DUPLICATES all_deps)
  foreach(dep IN LISTS all_deps)
    if(dep STREQUAL Threads::Threads)
      string(APPEND PC_LIBS " -pthread")
    elseif(NOT dep MATCHES "::")  # A library of the system.
      string(APPEND PC_LIBS " -l${dep}")
    elseif(dep MATCHES "^absl::(.+)$")
      list(APPEND PC_REQUIRES absl_${CMAKE_MATCH_1})
    elseif(dep STREQUAL PostgreSQL::PostgreSQL)
      list(APPEND PC_REQUIRES libpq)
    elseif(dep STREQUAL CURL::libcurl OR dep STREQUAL libmariadb::libmariadb)
      string(REGEX REPLACE "^.*::" "" package ${dep})
      list(APPEND PC_REQUIRES ${package})
    elseif(dep STREQUAL RocksDB::for_trivet)
      list(APPEND PC_REQUIRES rocksdb)
    elseif(dep MATCHES "^OpenSSL::")
      list(APPEND PC_REQUIRES openssl)
    elseif(dep STREQUAL prometheus-cpp::core)
      list(APPEND PC_REQUIRES prometheus-cpp-core)
    else()
      string(REGEX REPLACE "^.*::(lib)?" "" package ${dep})
      string(TOLOWER ${package} package)
      list(APPEND PC_REQUIRES ${package})
    endif()
  endforeach()
  list(REMOVE_DUPLICATES PC_REQUIRES)
  list(JOIN PC_REQUIRES " " PC_REQUIRES)
  configure_file(${PROJECT_SOURCE_DIR}/cmake/trivet.pc.in
                 ${PROJECT_BINARY_DIR}/package/${PC_NAME}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/package/${PC_NAME}.pc
          DESTINATION ${pkgconfig_dir})
endfunction()

if(TARGET trivet_cli)
  file(RELATIVE_PATH libraries ${CMAKE_INSTALL_FULL_BINDIR}
       ${CMAKE_INSTALL_FULL_LIBDIR})
  set_target_properties(trivet_cli PROPERTIES INSTALL_RPATH
                                              "$ORIGIN/${libraries}")
endif()

# The guides keep their folders, because the headers name them by path. A vendored
# copy of trivet may lack some.
set(root ${PROJECT_SOURCE_DIR})
file(GLOB_RECURSE guides RELATIVE ${root} ${root}/src/*.md ${root}/src/manual/*.svg
     ${root}/src/manual/*.sql ${root}/src/manual/*.yml)
# The guides tell their readers to copy the examples. A build folder inside an
# example is left out.
file(GLOB example_files LIST_DIRECTORIES false RELATIVE ${root} ${root}/examples/[0-9]*/*)
list(APPEND guides examples/README.md ${example_files})
foreach(guide LICENSE README.md CHANGELOG.md include/trivet/README.md ${guides})
  cmake_path(GET guide PARENT_PATH folder)
  install(FILES ${root}/${guide} OPTIONAL
          DESTINATION ${CMAKE_INSTALL_DATAROOTDIR}/doc/trivet/${folder})
endforeach()

get_property(TRIVET_COMPONENTS GLOBAL PROPERTY TRIVET_COMPONENTS)
set(TRIVET_COMPONENT_FACTS "")
foreach(component IN LISTS TRIVET_COMPONENTS)
  trivet_component_closure(${component} closure)
  set(packages "")
  foreach(part IN LISTS closure)
    trivet_consumer_deps(${part} deps)
    foreach(dep IN LISTS deps)
      if(dep STREQUAL protobuf::libprotobuf)
        list(APPEND packages Protobuf)
      elseif(NOT dep MATCHES "^trivet::" AND dep MATCHES "^(.+)::")
        list(APPEND packages ${CMAKE_MATCH_1})
      endif()
    endforeach()
  endforeach()
  list(REMOVE_DUPLICATES packages)
  string(APPEND TRIVET_COMPONENT_FACTS
         "set(_trivet_${component}_load ${closure})\n"
         "set(_trivet_${component}_packages ${packages})\n")
  trivet_install_pkgconfig(${component})
  install(
    EXPORT trivet-${component}-targets
    NAMESPACE trivet::
    DESTINATION ${cmake_dir})
endforeach()

get_property(private_libraries GLOBAL PROPERTY TRIVET_PRIVATE_LIBRARIES)
foreach(library IN LISTS private_libraries)
  install(EXPORT trivet-${library}-targets NAMESPACE trivet:: DESTINATION ${cmake_dir})
endforeach()

get_property(TRIVET_NOT_BUILT GLOBAL PROPERTY TRIVET_NOT_BUILT)
foreach(component IN LISTS TRIVET_NOT_BUILT)
  get_property(reason GLOBAL PROPERTY TRIVET_${component}_REASON)
  string(APPEND TRIVET_COMPONENT_FACTS
         "set(_trivet_${component}_reason [[${reason}]])\n")
endforeach()

list(JOIN TRIVET_COMPONENTS " " TRIVET_COMPONENTS)
configure_package_config_file(
  ${PROJECT_SOURCE_DIR}/cmake/trivet-config.cmake.in
  ${PROJECT_BINARY_DIR}/package/trivet-config.cmake
  INSTALL_DESTINATION ${cmake_dir}
  NO_SET_AND_CHECK_MACRO NO_CHECK_REQUIRED_COMPONENTS_MACRO)
write_basic_package_version_file(
  ${PROJECT_BINARY_DIR}/package/trivet-config-version.cmake
  COMPATIBILITY AnyNewerVersion)
install(FILES ${PROJECT_SOURCE_DIR}/cmake/Findhiredis.cmake
              ${PROJECT_SOURCE_DIR}/cmake/Findlibmariadb.cmake
              ${PROJECT_SOURCE_DIR}/cmake/TrivetFindPackage.cmake
              ${PROJECT_SOURCE_DIR}/cmake/TrivetFindRocksDB.cmake
              ${PROJECT_SOURCE_DIR}/cmake/TrivetOwnModule.cmake
              ${PROJECT_BINARY_DIR}/package/trivet-config.cmake
              ${PROJECT_BINARY_DIR}/package/trivet-config-version.cmake
        DESTINATION ${cmake_dir})
install(DIRECTORY ${PROJECT_SOURCE_DIR}/cmake/for_grpc DESTINATION ${cmake_dir})
