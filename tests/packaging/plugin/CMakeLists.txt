# SPDX-License-Identifier: Apache-2.0
# A plug-in that contains trivet, and a program that unloads it.
cmake_minimum_required(VERSION 3.22)
project(plugin LANGUAGES CXX)
find_package(trivet CONFIG REQUIRED COMPONENTS host)

# Exported symbols of the standard library can keep a plug-in loaded by chance.
add_library(plugin MODULE plugin.cc)
file(CONFIGURE OUTPUT exports CONTENT "{ global: MakeTimer; local: *; };")
target_link_options(plugin PRIVATE "LINKER:--version-script=${CMAKE_BINARY_DIR}/exports")
target_link_libraries(plugin PRIVATE trivet::host)

add_executable(unload unload.cc)
add_dependencies(unload plugin)
target_link_libraries(unload PRIVATE trivet::host ${CMAKE_DL_LIBS})
