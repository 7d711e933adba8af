# SPDX-License-Identifier: Apache-2.0
#
#   cmake -DCOPY=FOLDER [-DONLY=NAME] -P tests/mutants/plant.cmake
#
# Copies the files that the patches change to FOLDER/src, and applies all patches
# there, or the one called NAME.
cmake_minimum_required(VERSION 3.22)
if(NOT COPY)
  message(FATAL_ERROR "name the folder for the copy with -DCOPY=FOLDER")
endif()
cmake_path(SET root NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../..)
file(REAL_PATH ${root} root)
file(REAL_PATH ${COPY} COPY)
if(COPY STREQUAL root)
  message(FATAL_ERROR "COPY is the checkout itself; name another folder")
endif()
include(${CMAKE_CURRENT_LIST_DIR}/patches.cmake)
foreach(file IN LISTS patched_files)
  configure_file(${root}/${file} ${COPY}/${file} COPYONLY)
endforeach()

if(ONLY)
  set(patches ${CMAKE_CURRENT_LIST_DIR}/patches/${ONLY}.patch)
endif()
# Inside a repository, git would silently skip paths outside the current folder.
set(ENV{GIT_DIR} ${COPY}/no-repository)
foreach(patch IN LISTS patches)
  execute_process(COMMAND git apply --unidiff-zero ${patch}
                  WORKING_DIRECTORY ${COPY} RESULT_VARIABLE failed)
  if(failed)
    message(SEND_ERROR "${patch} no longer applies; edit it to match the source")
  endif()
endforeach()
