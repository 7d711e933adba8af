# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME blocking_store_test QUICK SOURCES blocking_store_test.cc
            DEPS trivet::backends absl::strings)
