# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME inprocess_transport_test QUICK
            SOURCES inprocess_transport_test.cc
            DEPS trivet::inprocess trivet::thread)
