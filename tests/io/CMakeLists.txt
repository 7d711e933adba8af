# SPDX-License-Identifier: Apache-2.0
# With the adapter's own objects: --wrap does not reach into a shared library.
trivet_test(NAME net_fault_test SOURCES net_fault_test.cc
            DEPS trivet_io trivet_stream trivet::lock absl::strings absl::span
                 hiredis::hiredis)
target_sources(net_fault_test PRIVATE $<TARGET_OBJECTS:trivet_redis>)
foreach(call connect epoll_create1 eventfd getaddrinfo getsockopt ppoll
             pthread_create recv send setsockopt socket)
  target_link_options(net_fault_test PRIVATE LINKER:--wrap=${call})
endforeach()

trivet_test(NAME dialer_test
            SOURCES dialer_test.cc listed_servers_test.cc
                    ${PROJECT_SOURCE_DIR}/tests/servers/fake_dns.cc
            DEPS trivet::redis)
trivet_add_room(servers TARGETS trivet_etcd trivet_postgres trivet_zookeeper
                                trivet_test_servers)
