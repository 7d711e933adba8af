# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME resource_database_test
            SOURCES resource_database_test.cc slow_resource_test.cc
            DEPS trivet::databases trivet::sqlite SQLite3::SQLite3)
