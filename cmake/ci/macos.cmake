# SPDX-License-Identifier: Apache-2.0
# The toolchain file of `check macos`: zig builds for MACOS_PROCESSOR.
set(CMAKE_SYSTEM_NAME Darwin)
set(CMAKE_SYSTEM_PROCESSOR $ENV{MACOS_PROCESSOR})
set(CMAKE_C_COMPILER zig cc -target $ENV{MACOS_PROCESSOR}-macos)
set(CMAKE_CXX_COMPILER zig c++ -target $ENV{MACOS_PROCESSOR}-macos)
set(CMAKE_CXX_FLAGS_RELEASE "-O0 -DNDEBUG" CACHE STRING "")  # Nothing is run.
set(CMAKE_AR llvm-ar CACHE FILEPATH "")
set(CMAKE_RANLIB llvm-ranlib CACHE FILEPATH "")
set(CMAKE_INSTALL_NAME_TOOL llvm-install-name-tool-14 CACHE FILEPATH "")
set(CMAKE_PROJECT_INCLUDE ${CMAKE_CURRENT_LIST_DIR}/macos_project.cmake)
