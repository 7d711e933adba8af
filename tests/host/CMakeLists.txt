# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME host_monotonic_time_test QUICK
            SOURCES monotonic_time_test.cc
            DEPS trivet::host)
