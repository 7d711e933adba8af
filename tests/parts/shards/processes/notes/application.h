// SPDX-License-Identifier: Apache-2.0
//
// A second application for example 11: notes of any bytes. The verb "write" is
// also one of the replication's own.

#ifndef TRIVET_TESTS_PARTS_SHARDS_PROCESSES_NOTES_APPLICATION_H_
#define TRIVET_TESTS_PARTS_SHARDS_PROCESSES_NOTES_APPLICATION_H_

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "examples/11_iot_gateways/row.h"

inline Reply Serve(const std::string& verb, const Row& note,
                   const std::string& text) {
  if (verb != "write") return note.read();
  absl::Status status = note.update([&](const std::string&) { return text; });
  if (!status.ok()) return status;
  return "";
}

inline absl::Duration Maintain(const Scan& scan) {
  scan([](const Row& note) {
    if (note.read().value_or("") != "expired") return;
    note.update(
            [](const std::string& old) { return old == "expired" ? "" : old; })
        .IgnoreError();
  });
  return absl::Milliseconds(200);
}

inline absl::Status RunRound(const Client& ask, int round) {
  for (int i = 0; i < 32; ++i) {
    // Each note grows twice, and is then deleted.
    const auto text = [i](int at) {
      return std::string(static_cast<size_t>(at % 3), static_cast<char>(i + 6));
    };
    const std::string key = std::to_string(i);
    if (ask("read", key, "").value() != text(round))
      return absl::DataLossError("lost note " + key);
    const Reply stored = ask("write", key, text(round + 1));
    if (!stored.ok()) return stored.status();
  }
  return absl::OkStatus();
}

#endif  // TRIVET_TESTS_PARTS_SHARDS_PROCESSES_NOTES_APPLICATION_H_
