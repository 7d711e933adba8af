# SPDX-License-Identifier: Apache-2.0
foreach(adapter thread inprocess file)
  add_subdirectory(${adapter})
endforeach()

# trivet_module_adapter(NAME MODULE): adds an adapter that needs only a module.
function(trivet_module_adapter name module)
  if(TARGET trivet_${module})
    add_subdirectory(${name})
  else()
    trivet_not_built(${name} adapters/${name}
                     "configure trivet with ${module} in -DTRIVET_MODULES")
  endif()
endfunction()

trivet_module_adapter(memory lock)
trivet_module_adapter(quorum lock)
trivet_module_adapter(databases txn)
add_subdirectory(net)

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
trivet_module_adapter(backends lock)
