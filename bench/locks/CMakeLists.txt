# SPDX-License-Identifier: Apache-2.0
# What a lock costs on real servers, beside each store's own client library.
add_executable(lock_cost main.cc contention.cc contest.cc layers.cc ../memory.cc)
set_target_properties(lock_cost PROPERTIES UNITY_BUILD OFF)
trivet_compile_options(lock_cost)
target_include_directories(lock_cost PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(lock_cost PRIVATE trivet::lock trivet::memory trivet::thread
                                        trivet::backends trivet_test_servers
                                        absl::time)

# trivet_lock_cost(STORE CLIENT): its contests, beside its client library.
function(trivet_lock_cost store client)
  if(TARGET trivet_${store})
    string(TOUPPER TRIVET_BENCH_${store} definition)
    target_sources(lock_cost PRIVATE ${store}.cc)
    target_compile_definitions(lock_cost PRIVATE ${definition})
    target_link_libraries(lock_cost PRIVATE trivet::${store} ${client})
  endif()
endfunction()

trivet_lock_cost(etcd "gRPC::grpc++;protobuf::libprotobuf")
if(TARGET trivet_etcd)
  target_include_directories(
    lock_cost SYSTEM PRIVATE $<TARGET_PROPERTY:trivet_etcd,BINARY_DIR>)
endif()
trivet_lock_cost(kubernetes "trivet::backends;CURL::libcurl;nlohmann_json::nlohmann_json")
trivet_lock_cost(mysql libmariadb::libmariadb)
trivet_lock_cost(s3 "trivet::backends;CURL::libcurl;OpenSSL::Crypto")
trivet_lock_cost(postgres PostgreSQL::PostgreSQL)
trivet_lock_cost(redis hiredis::hiredis)
if(TARGET trivet_redis)
  target_sources(lock_cost PRIVATE short_form.cc)
endif()
trivet_lock_cost(sqlite SQLite3::SQLite3)
find_package(ZooKeeper REQUIRED)
trivet_lock_cost(zookeeper ZooKeeper::zookeeper_mt)

# The same kind of contest for transactions.
if(TARGET trivet_databases AND TARGET trivet_postgres)
  add_executable(database_cost database_cost.cc contest.cc)
  trivet_compile_options(database_cost)
  target_include_directories(database_cost PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(database_cost PRIVATE trivet::postgres trivet_test_servers
                                              PostgreSQL::PostgreSQL)
  if(TARGET trivet_mysql)
    target_sources(database_cost PRIVATE database_cost_mysql.cc)
    target_compile_definitions(database_cost PRIVATE TRIVET_BENCH_MYSQL)
    target_link_libraries(database_cost PRIVATE trivet::mysql libmariadb::libmariadb)
  endif()
endif()
if(TARGET trivet_elected AND TARGET trivet_postgres)
  add_executable(service_cost service_cost.cc contest.cc)
  trivet_compile_options(service_cost)
  target_include_directories(service_cost PRIVATE ${PROJECT_SOURCE_DIR})
  target_link_libraries(service_cost PRIVATE trivet::elected trivet::inprocess trivet::postgres
                                             trivet::thread trivet_test_servers PostgreSQL::PostgreSQL)
endif()
