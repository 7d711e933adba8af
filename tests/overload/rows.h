// SPDX-License-Identifier: Apache-2.0
//
// The rows of the table. Each row is one entry point with one workload.

#ifndef TRIVET_TESTS_OVERLOAD_ROWS_H_
#define TRIVET_TESTS_OVERLOAD_ROWS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/overload/rule.h"
#include "tests/overload/service.h"

namespace trivet {
namespace overload {

struct Row {
  std::string name;
  // The entry point that the row calls, as "header.h:MethodAsync".
  std::string entry_point;
  Promise promise = Promise::kWholeRule;
  std::function<std::unique_ptr<Service>(const Environment&)> open;
  absl::Duration work = absl::ZeroDuration();  // The cost of a request.
};

std::vector<Row> AllRows();

}  // namespace overload
}  // namespace trivet

#endif  // TRIVET_TESTS_OVERLOAD_ROWS_H_
