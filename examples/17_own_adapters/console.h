// SPDX-License-Identifier: Apache-2.0
//
// Console: the desk's clients, which are its standard input and output. Replace
// this class with your own front end. It is thread-safe.

#ifndef TRIVET_EXAMPLES_17_OWN_ADAPTERS_CONSOLE_H_
#define TRIVET_EXAMPLES_17_OWN_ADAPTERS_CONSOLE_H_

#include <sys/poll.h>
#include <unistd.h>

#include <atomic>
#include <iostream>
#include <mutex>
#include <optional>
#include <string>

#include "request.h"

class Console {
 public:
  // Returns nullopt at the end of the input, and after Close.
  std::optional<std::string> ReadLine() {
    const std::scoped_lock lock(input_mutex_);
    std::string line;
    while (const std::optional<char> byte = ReadByte()) {
      if (*byte == '\n') return line;
      // One byte too many is enough for ParseRequest.
      if (line.size() <= kLineBytesMax) line += *byte;
    }
    // A client that died within a line must not book a part of its trip.
    if (!line.empty()) Print("? invalid: the last line has no line break");
    return std::nullopt;
  }

  void Print(const std::string& answer) {
    const std::scoped_lock lock(output_mutex_);
    std::cout << answer << "\n" << std::flush;
    if (std::cout.fail()) Close();
  }

  void Close() { is_closed_ = true; }

 private:
  std::optional<char> ReadByte() {
    pollfd input = {STDIN_FILENO, POLLIN, 0};
    while (!is_closed_) {
      if (poll(&input, 1, /*timeout=*/100) <= 0) continue;
      char byte = 0;
      if (read(STDIN_FILENO, &byte, 1) == 1) return byte;
      Close();
    }
    return std::nullopt;
  }

  std::mutex input_mutex_;
  std::mutex output_mutex_;
  std::atomic<bool> is_closed_ = false;
};

#endif  // TRIVET_EXAMPLES_17_OWN_ADAPTERS_CONSOLE_H_
