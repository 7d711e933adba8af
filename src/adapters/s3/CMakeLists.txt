# SPDX-License-Identifier: Apache-2.0
trivet_library(
  NAME s3
  SOURCES aws_credentials.cc aws_profile.cc aws_signature.cc s3_lock_history.cc
          s3_probe.cc s3_requests.cc s3_settings.cc s3_store.cc
          shell_output.cc
  PRIVATE_LIBRARIES io http_store
  PUBLIC_DEPS trivet::lock
  PRIVATE_DEPS ${object_store_deps})
# It has only headers, so users of the installed library do not need it.
target_link_libraries(trivet_s3
                      PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
