# SPDX-License-Identifier: Apache-2.0
# A backend's own sources: the linker, which puts the test's functions in the
# place of the system's, reaches into no shared library.
get_target_property(sources trivet_redis SOURCES)
list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/src/adapters/redis/)
trivet_test(NAME net_fault_test SOURCES net_fault_test.cc ${sources}
            DEPS trivet::lock absl::strings absl::span hiredis::hiredis)
foreach(call connect epoll_create1 eventfd getaddrinfo getsockopt ppoll
             pthread_create recv send setsockopt socket)
  target_link_options(net_fault_test PRIVATE LINKER:--wrap=${call})
endforeach()

trivet_test(NAME dialer_test
            SOURCES dialer_test.cc ${PROJECT_SOURCE_DIR}/tests/servers/fake_dns.cc
            DEPS trivet::redis)
trivet_add_room(servers TARGETS trivet_etcd trivet_postgres trivet_zookeeper
                                trivet_test_servers)
