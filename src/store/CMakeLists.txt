# SPDX-License-Identifier: Apache-2.0
trivet_objects(remote_log log_table.cc remote_log.cc)
