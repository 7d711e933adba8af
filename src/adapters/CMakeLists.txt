# SPDX-License-Identifier: Apache-2.0
foreach(adapter thread inprocess file)
  trivet_add_component(${adapter})
endforeach()

trivet_add_component(memory NEEDS lock)
trivet_add_component(quorum NEEDS lock)
trivet_add_component(rocksdb NEEDS lock txn)

# trivet_protoc(SOURCES NAME [GRPC]): generates C++ for NAME.proto and sets
# SOURCES. It runs at configure time, for clang-tidy and editors, unless the parent
# project has yet to build the programs.
function(trivet_protoc sources name)
  set(to ${CMAKE_CURRENT_BINARY_DIR})
  set(programs protobuf::protoc)
  set(files ${name}.pb.h ${name}.pb.cc)
  if(ARGN)
    list(APPEND programs gRPC::grpc_cpp_plugin)
    list(APPEND files ${name}.grpc.pb.h ${name}.grpc.pb.cc)
  endif()
  set(paths "")
  foreach(program IN LISTS programs)
    get_target_property(is_imported ${program} IMPORTED)
    set(path $<TARGET_FILE:${program}>)
    if(is_imported)
      get_target_property(path ${program} LOCATION)
    endif()
    list(APPEND paths ${path})
  endforeach()
  list(POP_FRONT paths protoc plugin)
  set(command ${protoc} ${name}.proto --cpp_out=${to}/protoc)
  if(ARGN)
    list(APPEND command --grpc_out=${to}/protoc --plugin=protoc-gen-grpc=${plugin})
  endif()
  file(MAKE_DIRECTORY ${to}/protoc)
  list(TRANSFORM files PREPEND ${to}/ OUTPUT_VARIABLE outputs)
  if(command MATCHES "TARGET_FILE")
    list(TRANSFORM files PREPEND ${to}/protoc/)
    add_custom_command(OUTPUT ${outputs} COMMAND ${command}
                       COMMAND ${CMAKE_COMMAND} -E copy ${files} ${to}
                       DEPENDS ${name}.proto ${programs}
                       WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR} VERBATIM)
  else()
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${name}.proto)
    execute_process(COMMAND ${command} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
                    COMMAND_ERROR_IS_FATAL ANY)
    foreach(file IN LISTS files)
      file(COPY_FILE ${to}/protoc/${file} ${to}/${file} ONLY_IF_DIFFERENT)
    endforeach()
  endif()
  list(FILTER outputs INCLUDE REGEX "[.]cc$")
  set_source_files_properties(${outputs} PROPERTIES COMPILE_OPTIONS -w)
  set(${sources} ${outputs} PARENT_SCOPE)
endfunction()

# trivet_report_grpc_mutexes(TARGET): for a target that includes gRPC's headers;
# see io/grpc_mutexes.h. An older abseil needs no help. One that was built with
# NDEBUG has no detector, and may lack the function that the header calls.
function(trivet_report_grpc_mutexes target)
  if(TRIVET_OWN_ABSEIL OR (absl_VERSION AND absl_VERSION VERSION_LESS 20240116))
    return()
  endif()
  include(CheckCXXSourceCompiles)
  set(header ${PROJECT_SOURCE_DIR}/src/io/grpc_mutexes.h)
  set(CMAKE_REQUIRED_LIBRARIES absl::synchronization)
  set(CMAKE_REQUIRED_QUIET ON)
  check_cxx_source_compiles("#include \"${header}\"\nint main() { absl::Mutex mu; }"
                            TRIVET_ABSEIL_TRACKS_MUTEXES)
  if(TRIVET_ABSEIL_TRACKS_MUTEXES)
    target_compile_options(${target} PRIVATE "SHELL:-include \"${header}\"")
  endif()
endfunction()

# trivet_client_adapter(NAME MODULE TARGETS DEBIAN)
# Adds an adapter if its client library is available. TARGETS are the
# library's CMake targets; DEBIAN lists the packages that provide them.
function(trivet_client_adapter name module targets debian)
  string(TOUPPER ${name} NAME)
  set(with ${TRIVET_WITH_${NAME}})
  trivet_why_not(reason ${name} ${module})
  set(missing ${targets})
  foreach(target IN LISTS targets)
    if(TARGET ${target})
      list(REMOVE_ITEM missing ${target})
    endif()
  endforeach()
  if(NOT reason AND with STREQUAL "OFF")
    set(reason "configure trivet with -DTRIVET_WITH_${NAME}=ON")
  elseif(NOT reason AND targets MATCHES "OpenSSL" AND TRIVET_WITH_OPENSSL STREQUAL "OFF")
    set(reason "configure trivet with -DTRIVET_WITH_OPENSSL=ON")
  elseif(NOT reason AND missing MATCHES "^gRPC" AND TRIVET_OWN_ABSEIL)
    set(reason "add gRPC to your project before trivet, because the system's gRPC "
               "does not work with your project's own abseil")
    list(JOIN reason "" reason)
  elseif(NOT reason AND missing)
    set(reason "install its client library (Debian: ${debian}) and configure "
               "trivet again")
    list(JOIN reason "" reason)
  endif()
  if(NOT reason)
    add_subdirectory(${name})
    separate_arguments(debian)
    set_property(GLOBAL APPEND PROPERTY TRIVET_DEBIAN_CLIENTS ${debian})
  elseif(with STREQUAL "ON")
    message(FATAL_ERROR "TRIVET_WITH_${NAME} is ON, but: ${reason}")
  else()
    trivet_not_built(${name} "${reason}")
  endif()
endfunction()

trivet_client_adapter(sqlite lock SQLite3::SQLite3 libsqlite3-dev)
trivet_client_adapter(redis lock hiredis::hiredis libhiredis-dev)
trivet_client_adapter(zookeeper lock "" "")  # Needs no client library.
set(grpc_debian "libgrpc++-dev libprotobuf-dev protobuf-compiler-grpc")
trivet_client_adapter(etcd lock "gRPC::grpc++;protobuf::protoc" ${grpc_debian})
trivet_client_adapter(
  grpc host "gRPC::grpc++;gRPC::grpc_cpp_plugin;protobuf::protoc" ${grpc_debian})
trivet_client_adapter(postgres lock PostgreSQL::PostgreSQL libpq-dev)
trivet_client_adapter(prometheus lock prometheus-cpp::core prometheus-cpp-dev)
trivet_client_adapter(mysql lock libmariadb::libmariadb libmariadb-dev)
trivet_client_adapter(
  s3 lock "CURL::libcurl;OpenSSL::SSL;nlohmann_json::nlohmann_json"
  "libcurl4-openssl-dev libssl-dev nlohmann-json3-dev")
trivet_client_adapter(
  kubernetes lock "CURL::libcurl;OpenSSL::SSL;nlohmann_json::nlohmann_json"
  "libcurl4-openssl-dev libssl-dev nlohmann-json3-dev")
trivet_client_adapter(asio host Boost::headers libboost-dev)
