# SPDX-License-Identifier: Apache-2.0
# One function per kind of target, so that a room's CMakeLists.txt says only
# what it holds and what it stands on.

# What every target of ours is compiled with. Warnings never reach a user.
function(trivet_compile_options target)
  target_compile_features(${target} PUBLIC cxx_std_17)
  set_target_properties(${target} PROPERTIES CXX_EXTENSIONS OFF)
  if(WIN32)
    target_compile_definitions(${target} PRIVATE NOMINMAX)
  endif()
  if(MINGW AND CMAKE_UNITY_BUILD)  # Such a file can have over 32,767 sections.
    target_compile_options(${target} PRIVATE -Wa,-mbig-obj)
  endif()
  if(MSVC)  # It ignores the pragmas and attributes that are hints for g++.
    target_compile_options(${target} PRIVATE /bigobj /wd4068 /wd5030)
  elseif(PROJECT_IS_TOP_LEVEL OR TRIVET_WERROR)  # A parent's own abseil would warn.
    target_compile_options(
      ${target} PRIVATE -Wall -Wextra -Wconversion -Wshadow
                        $<$<BOOL:${TRIVET_WERROR}>:-Werror>)
  endif()
  # See cmake/ci/asan.cmake, and build_asan.
  if(target IN_LIST TRIVET_UNOPTIMIZED
     OR (TRIVET_ONLY_OPTIMIZED AND NOT target IN_LIST TRIVET_ONLY_OPTIMIZED))
    target_compile_options(${target} PRIVATE -O0)
  endif()
  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  if("${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}" MATCHES "-Og")
    # With -Og, g++ 12 fails on the functions that xxHash forces it to inline.
    target_compile_definitions(${target} PRIVATE XXH_NO_INLINE_HINTS=1)
  endif()
  if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # g++ mistakes the source files of a unity build for headers.
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage)
    if(PROJECT_IS_TOP_LEVEL)  # Fewer garbage collections save a sixth of the time.
      target_compile_options(${target} PRIVATE -pipe --param=ggc-min-heapsize=800000)
    endif()
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 15)
    # Debian 12's abseil includes <ciso646>, which has a #warning in C++20.
    target_compile_options(${target} PRIVATE -Wno-cpp)
  endif()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION MATCHES "^19[.]")
    # It warns about the insides of libstdc++ 12's std::stable_sort.
    target_compile_options(${target} PRIVATE -Wno-deprecated-declarations)
  endif()
endfunction()

# The target of a component that has sources.
function(trivet_compiled_library target)
  add_library(${target} ${ARGN})
  trivet_compile_options(${target})
  target_include_directories(
    ${target}
    PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
           $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>
    PRIVATE ${PROJECT_SOURCE_DIR})
  # Installed libraries stand side by side and find each other wherever the
  # prefix is moved to.
  set(own_folder "$ORIGIN")
  if(APPLE)
    set(own_folder @loader_path)
  endif()
  set_target_properties(
    ${target}
    PROPERTIES DEFINE_SYMBOL "" # Nothing asks for it.
               CXX_VISIBILITY_PRESET hidden
               VISIBILITY_INLINES_HIDDEN ON
               POSITION_INDEPENDENT_CODE ON
               INSTALL_RPATH ${own_folder}
               VERSION ${PROJECT_VERSION}
               SOVERSION ${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR})
endfunction()

# trivet_library(NAME ring SOURCES a.cc ... [PUBLIC_DEPS ...] [PRIVATE_DEPS ...]
#                [HEADERS ring.h ...] [TXN_SOURCES b.cc ...] [PRIVATE_LIBRARIES io ...])
# Defines the target trivet_NAME, known to users as trivet::NAME and installed
# as the component NAME. Its headers are in the folder of include/trivet that has
# the same path as the calling folder of src. HEADERS names further files or
# folders there. TXN_SOURCES are built, and link trivet::databases, only with the
# txn module. Without SOURCES, the component has only headers.
function(trivet_library)
  cmake_parse_arguments(arg "" "NAME"
                        "SOURCES;PUBLIC_DEPS;PRIVATE_DEPS;HEADERS;TXN_SOURCES;PRIVATE_LIBRARIES"
                        ${ARGN})
  if(arg_TXN_SOURCES AND TARGET trivet_databases)
    list(APPEND arg_SOURCES ${arg_TXN_SOURCES})
    list(APPEND arg_PUBLIC_DEPS trivet::databases)
  endif()
  file(RELATIVE_PATH own_folder ${PROJECT_SOURCE_DIR}/src ${CMAKE_CURRENT_SOURCE_DIR})
  list(APPEND arg_HEADERS ${own_folder})
  set(archives "")
  foreach(library IN LISTS arg_PRIVATE_LIBRARIES)
    if(BUILD_SHARED_LIBS)
      list(APPEND arg_SOURCES $<TARGET_OBJECTS:trivet_${library}>)
    else()
      list(APPEND archives trivet::${library})
      trivet_install_private_library(${library})
    endif()
  endforeach()
  set(target trivet_${arg_NAME})
  if(arg_SOURCES)
    trivet_compiled_library(${target} ${arg_SOURCES})
    target_link_libraries(${target} PUBLIC ${arg_PUBLIC_DEPS}
                          PRIVATE ${arg_PRIVATE_DEPS})
  else()
    add_library(${target} INTERFACE)
    target_link_libraries(${target} INTERFACE ${arg_PUBLIC_DEPS})
  endif()
  foreach(archive IN LISTS archives)
    target_link_libraries(${target} INTERFACE $<LINK_ONLY:${archive}>)
  endforeach()
  list(APPEND arg_PRIVATE_DEPS ${archives})
  add_library(trivet::${arg_NAME} ALIAS ${target})
  set_target_properties(${target} PROPERTIES EXPORT_NAME ${arg_NAME})

  # For the package (TrivetInstall) and for the tests of headers and rules.
  set_property(GLOBAL APPEND PROPERTY TRIVET_COMPONENTS ${arg_NAME})
  foreach(part PUBLIC_DEPS PRIVATE_DEPS HEADERS)
    set_property(GLOBAL PROPERTY TRIVET_${arg_NAME}_${part} ${arg_${part}})
  endforeach()

  if(TRIVET_INSTALL)
    install(TARGETS ${target} EXPORT trivet-${arg_NAME}-targets)
    list(TRANSFORM arg_HEADERS PREPEND trivet/)
    foreach(path IN LISTS arg_HEADERS)
      cmake_path(GET path PARENT_PATH parent)
      set(to DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/${parent})
      if(path MATCHES "[.]h$")
        install(FILES ${PROJECT_SOURCE_DIR}/include/${path} ${to})
      else()
        install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/${path} ${to}
                FILES_MATCHING PATTERN "*.h")
      endif()
    endforeach()
  elseif(NOT PROJECT_IS_TOP_LEVEL)
    # A project that embeds trivet compiles only the components that it links.
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

# trivet_not_built(NAME REASON)
# Records that the component NAME is left out of this build. The installed
# package shows REASON to a project that asks for the component, so it says what
# to do: "configure trivet with ...", "install ...".
function(trivet_not_built name reason)
  set_property(GLOBAL APPEND PROPERTY TRIVET_NOT_BUILT ${name})
  set_property(GLOBAL PROPERTY TRIVET_${name}_REASON "${reason}")
endfunction()

# trivet_why_not(REASON NAME [MODULE...])
# Sets REASON if this system cannot have the component NAME, or if one of the
# modules that it needs is not built. Otherwise REASON is empty.
function(trivet_why_not reason name)
  set(${reason} "" PARENT_SCOPE)
  if(TRIVET_PORTABLE_ONLY AND NOT name IN_LIST TRIVET_PORTABLE_COMPONENTS)
    set(${reason} "it needs Linux" PARENT_SCOPE)
    return()
  endif()
  list(JOIN ARGN " and " modules)
  foreach(module IN LISTS ARGN)
    if(NOT TARGET trivet_${module})
      set(${reason} "configure trivet with ${modules} in -DTRIVET_MODULES" PARENT_SCOPE)
    endif()
  endforeach()
endfunction()

# trivet_add_component(FOLDER [NEEDS MODULE...] [ALSO NAME...])
# add_subdirectory(FOLDER), unless trivet_why_not has a reason. FOLDER defines the
# component that has its last name, and ALSO those that are listed.
function(trivet_add_component folder)
  cmake_parse_arguments(arg "" "" "NEEDS;ALSO" ${ARGN})
  cmake_path(GET folder FILENAME name)
  trivet_why_not(reason ${name} ${arg_NEEDS})
  if(NOT reason)
    add_subdirectory(${folder})
    return()
  endif()
  foreach(component IN LISTS name arg_ALSO)
    trivet_not_built(${component} "${reason}")
  endforeach()
endfunction()

# trivet_private_library(NAME SOURCES ... [DEPS ...])
# Defines trivet_NAME, which several components use; see PRIVATE_LIBRARIES. It is
# no component. Each shared library contains a hidden copy. Static ones share one
# archive, because copies would clash under --whole-archive.
function(trivet_private_library name)
  cmake_parse_arguments(arg "" "" "SOURCES;DEPS" ${ARGN})
  set(target trivet_${name})
  if(BUILD_SHARED_LIBS)
    add_library(${target} OBJECT EXCLUDE_FROM_ALL ${arg_SOURCES})
  else()
    add_library(${target} STATIC EXCLUDE_FROM_ALL ${arg_SOURCES})
    add_library(trivet::${name} ALIAS ${target})
    set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
    set_property(GLOBAL PROPERTY TRIVET_${name}_PRIVATE_DEPS trivet::host ${arg_DEPS})
  endif()
  set_property(GLOBAL APPEND PROPERTY TRIVET_PRIVATE_TARGETS ${target})  # For the tests.
  set(others ${arg_DEPS})
  list(FILTER others EXCLUDE REGEX "^trivet::")
  target_link_libraries(${target} PUBLIC ${others})
  if(NOT BUILD_SHARED_LIBS AND "trivet::io" IN_LIST arg_DEPS)
    target_link_libraries(${target} INTERFACE $<LINK_ONLY:trivet::io>)
  endif()
  trivet_compile_options(${target})
  target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(${target} PRIVATE trivet::host)
  set_target_properties(${target} PROPERTIES CXX_VISIBILITY_PRESET hidden
                                             VISIBILITY_INLINES_HIDDEN ON
                                             POSITION_INDEPENDENT_CODE ON)
endfunction()

# Installs the archive of a private library, once some component needs it.
function(trivet_install_private_library name)
  get_property(installed GLOBAL PROPERTY TRIVET_PRIVATE_LIBRARIES)
  if(TRIVET_INSTALL AND NOT name IN_LIST installed)
    set_property(GLOBAL APPEND PROPERTY TRIVET_PRIVATE_LIBRARIES ${name})
    set_target_properties(trivet_${name} PROPERTIES EXCLUDE_FROM_ALL OFF)
    install(TARGETS trivet_${name} EXPORT trivet-${name}-targets)
  endif()
endfunction()

# trivet_add_room(FOLDER [TARGETS ...])
# add_subdirectory(FOLDER), if all of these targets are built.
function(trivet_add_room folder)
  cmake_parse_arguments(arg "" "" "TARGETS" ${ARGN})
  foreach(target IN LISTS arg_TARGETS)
    if(NOT TARGET ${target})
      return()
    endif()
  endforeach()
  add_subdirectory(${folder})
endfunction()
