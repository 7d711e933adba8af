# SPDX-License-Identifier: Apache-2.0
trivet_test(NAME open_lock_backend_test QUICK
            SOURCES open_lock_backend_test.cc url_messages_test.cc url_options_test.cc
            DEPS trivet::backends absl::strings)
target_compile_definitions(
  open_lock_backend_test
  PRIVATE $<TARGET_PROPERTY:trivet_backends,COMPILE_DEFINITIONS>
          $<TARGET_PROPERTY:trivet_stream,INTERFACE_COMPILE_DEFINITIONS>)
