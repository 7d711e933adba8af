# SPDX-License-Identifier: Apache-2.0
# Makes a program of each block of C++ in the README, with the README's lines of
# CMake and nothing else. A block without main() gets an empty one.
cmake_minimum_required(VERSION 3.22)
project(readme LANGUAGES CXX)

file(READ ${PROJECT_SOURCE_DIR}/../../../README.md page)

# Sets `out` to the code of the first block after `marker`.
function(block_after marker out)
  if(NOT page MATCHES "${marker}\n([^`]*)```")
    message(FATAL_ERROR "README.md has no block after '${marker}'")
  endif()
  set(${out} "${CMAKE_MATCH_1}" PARENT_SCOPE)
endfunction()

block_after("```cmake" linking)
string(REPLACE "," ";" PROGRAMS "${PROGRAMS}")
foreach(program IN LISTS PROGRAMS)
  block_after("<!-- program: ${program} [^\n]*\n```cpp" code)
  if(NOT code MATCHES "int main")
    string(APPEND code "int main() {}\n")
  endif()
  file(WRITE ${PROJECT_BINARY_DIR}/${program}.cc "${code}")
  add_executable(${program} ${PROJECT_BINARY_DIR}/${program}.cc)
  string(REPLACE "(app " "(${program} " own_linking "${linking}")
  cmake_language(EVAL CODE "${own_linking}")
endforeach()
