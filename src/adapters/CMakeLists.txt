# SPDX-License-Identifier: Apache-2.0
foreach(adapter thread inprocess file)
  add_subdirectory(${adapter})
endforeach()
foreach(adapter memory quorum)
  if(TARGET trivet_lock)
    add_subdirectory(${adapter})
  else()
    trivet_not_built(${adapter} adapters/${adapter}
                     "configure trivet with lock in -DTRIVET_MODULES")
  endif()
endforeach()

# Each network store compiles these in.
set(net_sources ../net/dialer.cc ../net/endpoint.cc ../net/name_lookup.cc
                ../net/poll_loop.cc ../net/socket.cc)

# trivet_client_adapter(NAME TARGETS DEBIAN)
# Adds a lock adapter if its client library is available. TARGETS are the
# library's CMake targets; DEBIAN lists the packages that provide them.
function(trivet_client_adapter name targets debian)
  string(TOUPPER ${name} NAME)
  set(with ${TRIVET_WITH_${NAME}})
  set(reason "")
  set(missing ${targets})
  foreach(target IN LISTS targets)
    if(TARGET ${target})
      list(REMOVE_ITEM missing ${target})
    endif()
  endforeach()
  if(NOT TARGET trivet_lock)
    set(reason "configure trivet with lock in -DTRIVET_MODULES")
  elseif(with STREQUAL "OFF")
    set(reason "configure trivet with -DTRIVET_WITH_${NAME}=ON")
  elseif(missing)
    set(reason "install its client library (Debian: ${debian}) and configure "
               "trivet again")
    list(JOIN reason "" reason)
  endif()
  if(NOT reason)
    add_subdirectory(${name})
    # Several archives contain these files. As separate objects they are linked
    # once; inside unity objects they would be defined twice.
    file(GLOB shared ${CMAKE_CURRENT_SOURCE_DIR}/net/*.cc)
    set_source_files_properties(${shared} TARGET_DIRECTORY trivet_${name}
                                PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
    separate_arguments(debian)
    set_property(GLOBAL APPEND PROPERTY TRIVET_DEBIAN_CLIENTS ${debian})
  elseif(with STREQUAL "ON")
    message(FATAL_ERROR "TRIVET_WITH_${NAME} is ON, but: ${reason}")
  else()
    trivet_not_built(${name} adapters/${name} "${reason}")
  endif()
endfunction()

trivet_client_adapter(sqlite SQLite3::SQLite3 libsqlite3-dev)
trivet_client_adapter(redis hiredis::hiredis libhiredis-dev)
trivet_client_adapter(zookeeper "" "")  # Needs no client library.
trivet_client_adapter(etcd "gRPC::grpc++;protobuf::protoc"
                      "libgrpc++-dev libprotobuf-dev protobuf-compiler-grpc")
trivet_client_adapter(postgres PostgreSQL::PostgreSQL libpq-dev)
trivet_client_adapter(prometheus prometheus-cpp::core prometheus-cpp-dev)
if(TARGET trivet_lock)
  add_subdirectory(backends)
else()
  trivet_not_built(backends adapters/backends
                   "configure trivet with lock in -DTRIVET_MODULES")
endif()
# Without a network store, no target compiles net/.
if(NOT TARGET trivet_redis AND NOT TARGET trivet_zookeeper
   AND NOT TARGET trivet_etcd AND NOT TARGET trivet_postgres)
  set_property(GLOBAL APPEND PROPERTY TRIVET_ROOMS_LEFT_OUT
                                      ${CMAKE_CURRENT_SOURCE_DIR}/net)
endif()
