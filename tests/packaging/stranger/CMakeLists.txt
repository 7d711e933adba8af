# SPDX-License-Identifier: Apache-2.0
# A project that knows of trivet nothing but its package.
cmake_minimum_required(VERSION 3.22)
project(stranger LANGUAGES CXX)

string(REPLACE "," ";" COMPONENTS "${COMPONENTS}")
if(BY_PKG_CONFIG)
  find_package(PkgConfig REQUIRED)
  set(ENV{PKG_CONFIG_PATH} "${CMAKE_PREFIX_PATH}/lib/pkgconfig:$ENV{PKG_CONFIG_PATH}")
  # One call for each. pkg_check_modules makes twenty, which takes minutes in all.
  foreach(component IN LISTS COMPONENTS)
    string(REPLACE trivet-trivet trivet package trivet-${component})
    execute_process(COMMAND ${PKG_CONFIG_EXECUTABLE} --cflags --libs ${package}
                    OUTPUT_VARIABLE flags COMMAND_ERROR_IS_FATAL ANY)
    separate_arguments(flags UNIX_COMMAND "${flags}")
    add_library(trivet::${component} INTERFACE IMPORTED)
    target_compile_options(trivet::${component} INTERFACE ${flags})
    target_link_libraries(trivet::${component} INTERFACE ${flags})
  endforeach()
  set(CMAKE_BUILD_RPATH ${CMAKE_PREFIX_PATH}/lib)
elseif(NAME_NONE)
  find_package(trivet CONFIG REQUIRED)
else()
  find_package(trivet ${VERSION} CONFIG REQUIRED COMPONENTS ${COMPONENTS})
endif()
foreach(component IN LISTS COMPONENTS)
  add_executable(use_${component} use_${component}.cc)
  target_compile_features(use_${component} PRIVATE cxx_std_17)
  target_link_libraries(use_${component} PRIVATE trivet::${component})
endforeach()
if(TARGET use_trivet AND CMAKE_SYSTEM_NAME STREQUAL "Linux")
  target_link_options(use_trivet PRIVATE LINKER:--as-needed)  # As install.md says.
endif()
