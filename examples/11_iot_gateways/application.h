// SPDX-License-Identifier: Apache-2.0
//
// The application: it keeps the highest meter reading of each device. Replace
// this file by your own. No other file knows what the keys and values mean.

#ifndef TRIVET_EXAMPLES_11_IOT_GATEWAYS_APPLICATION_H_
#define TRIVET_EXAMPLES_11_IOT_GATEWAYS_APPLICATION_H_

#include <cstddef>
#include <cstdint>
#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "row.h"

// Runs on a gateway. See Application in row.h.
inline Reply Serve(const std::string& verb, const Row& device,
                   const std::string& text) {
  constexpr size_t kNameSizeMax = 32;
  if (device.key.size() > kNameSizeMax) {
    return absl::InvalidArgumentError(absl::StrCat("device ", device.key,
                                                   ": a name has at most ",
                                                   kNameSizeMax, " bytes"));
  }
  if (verb == "get") {
    const Reply reading = device.read();
    return reading.ok() && reading->empty() ? "0" : reading;
  }
  uint64_t reading = 0;
  if (verb != "put" || !absl::SimpleAtoi(text, &reading)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "cannot ", verb, " \"", text, "\"; use get, or put with a number"));
  }
  // A meter only counts up, so a late or repeated request changes nothing.
  absl::Status status = device.update([&](const std::string& old) {
    uint64_t known = 0;
    return absl::SimpleAtoi(old, &known) && known >= reading
               ? old
               : absl::StrCat(reading);
  });
  if (!status.ok()) return status;
  return "ok";
}

// See Maintenance in row.h. A session store would delete expired rows here, by
// updating them to the empty value.
inline absl::Duration Maintain(const Scan& scan) {
  constexpr size_t kDigitsOnDisplay = 8;
  scan([](const Row& device) {
    if (device.read().value_or("").size() > kDigitsOnDisplay)
      std::cerr << device.key + " has outgrown its display\n";
  });
  return absl::Hours(1);
}

// The load of run.sh, in rounds from 0. Each of 100 devices checks its previous
// reading and reports the next.
inline absl::Status RunRound(const Client& ask, int round) {
  for (int i = 0; i < 100; ++i) {
    const std::string device = absl::StrCat("meter-", i);
    const Reply reading = ask("get", device, "");
    if (!reading.ok()) return reading.status();
    if (*reading != absl::StrCat(round))
      return absl::DataLossError("lost a reading of " + device);
    const Reply stored = ask("put", device, absl::StrCat(round + 1));
    if (!stored.ok()) return stored.status();
  }
  return absl::OkStatus();
}

#endif  // TRIVET_EXAMPLES_11_IOT_GATEWAYS_APPLICATION_H_
