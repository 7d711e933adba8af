# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(leader LANGUAGES CXX)

# It needs a trivet with these components: backends kubernetes
find_package(trivet 0.9 CONFIG REQUIRED)

add_executable(leader main.cc)
target_link_libraries(leader PRIVATE trivet::trivet)
