# SPDX-License-Identifier: Apache-2.0
trivet_library(NAME asio HEADERS adapters/asio PUBLIC_DEPS trivet::thread Boost::headers)
