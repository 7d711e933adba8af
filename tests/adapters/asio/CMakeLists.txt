# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME asio_test SOURCES asio_shutdown_test.cc asio_test.cc
            DEPS trivet::asio trivet::backends trivet::memory trivet::testkit)
set_target_properties(asio_test PROPERTIES CXX_STANDARD 20 DISABLE_PRECOMPILE_HEADERS ON)
# Boost 1.74 looks for clang's coroutines only in libc++.
target_compile_definitions(asio_test PRIVATE BOOST_ASIO_HAS_CO_AWAIT BOOST_ASIO_HAS_STD_COROUTINE)
