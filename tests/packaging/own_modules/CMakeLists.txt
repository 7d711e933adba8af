# SPDX-License-Identifier: Apache-2.0
# A project with find modules of its own, which define no targets. It adds them
# before or after it finds trivet.
cmake_minimum_required(VERSION 3.22)
project(own_modules LANGUAGES CXX)

set(packages hiredis libmariadb PostgreSQL SQLite3)
foreach(package IN LISTS packages)
  file(WRITE ${PROJECT_BINARY_DIR}/modules/Find${package}.cmake
       "set(OWN_${package} TRUE)\nset(${package}_FOUND TRUE)\n")
endforeach()
if(WHEN STREQUAL "before")
  list(APPEND CMAKE_MODULE_PATH ${PROJECT_BINARY_DIR}/modules)
endif()
find_package(trivet CONFIG REQUIRED COMPONENTS backends)
list(APPEND CMAKE_MODULE_PATH ${PROJECT_BINARY_DIR}/modules)
foreach(package IN LISTS packages)
  unset(OWN_${package})
  find_package(${package} REQUIRED)
  if(NOT OWN_${package})
    message(FATAL_ERROR "trivet hides the project's Find${package}.cmake")
  endif()
endforeach()

add_executable(use_backends ../stranger/use_backends.cc)
target_link_libraries(use_backends PRIVATE trivet::backends)
