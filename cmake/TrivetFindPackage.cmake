# SPDX-License-Identifier: Apache-2.0
# trivet_find_package(NAME)
# Looks for a dependency and sets NAME_FOUND. A missing one is not an error.
# Both trivet's build and its installed package use this file.
macro(trivet_find_package package)
  if("${package}" STREQUAL "gRPC")
    # gRPC's config file stops CMake if its protoc plugin is missing, and Debian
    # ships the plugin in a separate package.
    find_program(TRIVET_GRPC_PLUGIN grpc_cpp_plugin
                 HINTS "${gRPC_DIR}/../../../bin" "${gRPC_ROOT}/bin")
    mark_as_advanced(TRIVET_GRPC_PLUGIN)
    if(TRIVET_GRPC_PLUGIN OR NOT EXISTS /usr/include/grpcpp)
      find_package(gRPC CONFIG QUIET)
    endif()
  else()
    find_package(${package} QUIET)
  endif()
  # Newer CMake deprecates SQLite::SQLite3; older CMake has no other name.
  if(TARGET SQLite::SQLite3 AND NOT TARGET SQLite3::SQLite3)
    add_library(SQLite3::SQLite3 INTERFACE IMPORTED)
    target_link_libraries(SQLite3::SQLite3 INTERFACE SQLite::SQLite3)
  endif()
endmacro()
