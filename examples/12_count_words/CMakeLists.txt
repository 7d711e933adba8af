# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.22)
project(count_words LANGUAGES CXX)

# It needs a trivet with these components: backends sqlite
find_package(trivet 0.9 CONFIG REQUIRED)

add_executable(count_words main.cc)
target_link_libraries(count_words PRIVATE trivet::trivet)
