# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME prometheus_test SOURCES lock_metrics_test.cc
            DEPS trivet::prometheus trivet::backends)
