# SPDX-License-Identifier: Apache-2.0
trivet_objects(remote_log log_table.cc remote_log.cc)
trivet_library(NAME store SOURCES blocking_store.cc PUBLIC_DEPS trivet::host)
