# SPDX-License-Identifier: Apache-2.0
trivet_library(NAME asio HEADERS internal/asio_service.h
               PUBLIC_DEPS trivet::thread Boost::headers)
