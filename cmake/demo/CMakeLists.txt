# SPDX-License-Identifier: Apache-2.0
# The project of `dev.sh demo`. It embeds trivet, so it compiles only the shop
# and the components that the shop links.
cmake_minimum_required(VERSION 3.22)
project(demo LANGUAGES CXX)

add_subdirectory(../.. trivet)

# The shop looks for an installed package. This empty one leaves it the targets
# that exist already.
set(trivet_DIR ${PROJECT_BINARY_DIR}/package)
file(CONFIGURE OUTPUT ${trivet_DIR}/trivet-config.cmake CONTENT "")
file(CONFIGURE OUTPUT ${trivet_DIR}/trivet-config-version.cmake
     CONTENT "set(PACKAGE_VERSION_COMPATIBLE TRUE)")
add_subdirectory(../../examples/06_shop shop)
