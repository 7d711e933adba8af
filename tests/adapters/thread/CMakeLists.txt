# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME thread_executor_test QUICK
            SOURCES thread_executor_test.cc
            DEPS trivet::thread)
