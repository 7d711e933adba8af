# SPDX-License-Identifier: Apache-2.0
# A program with a library that it never calls, because that library registers
# itself. Linking trivet must not drop the library.
cmake_minimum_required(VERSION 3.22)
project(registering LANGUAGES CXX)
find_package(trivet CONFIG REQUIRED)

file(CONFIGURE OUTPUT library.cc
     CONTENT "#include <stdlib.h>\nint done = setenv(\"REGISTERED\", \"1\", 1);")
file(CONFIGURE OUTPUT main.cc
     CONTENT "#include <stdlib.h>\nint main() { return !getenv(\"REGISTERED\"); }")
add_link_options(LINKER:--no-as-needed)  # The default of clang.
add_library(library SHARED ${PROJECT_BINARY_DIR}/library.cc)
add_executable(registering ${PROJECT_BINARY_DIR}/main.cc)
target_link_libraries(registering PRIVATE library trivet::trivet)
