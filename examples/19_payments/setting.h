// SPDX-License-Identifier: Apache-2.0
//
// The tests' access to the environment variables that rig.py sets.

#ifndef TRIVET_EXAMPLES_19_PAYMENTS_SETTING_H_
#define TRIVET_EXAMPLES_19_PAYMENTS_SETTING_H_

#include <cstdlib>
#include <iostream>
#include <string>

inline std::string Setting(const char* name) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  const char* const value = std::getenv(name);
  if (value != nullptr) return value;
  std::cerr << name << " is not set; set it, or run this program in rig.py\n";
  std::_Exit(2);
}

#endif  // TRIVET_EXAMPLES_19_PAYMENTS_SETTING_H_
