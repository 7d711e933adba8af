// SPDX-License-Identifier: Apache-2.0
//
// RowsTest: single requests in a World.

#ifndef TRIVET_TESTS_PARTS_REPLICAS_ROWS_TEST_H_
#define TRIVET_TESTS_PARTS_REPLICAS_ROWS_TEST_H_

#include <cstddef>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/parts/replicas/world.h"
#include "trivet/parts/embed/groups.h"
#include "trivet/parts/embed/rows.h"
#include "trivet/parts/replicas/replicated_rows.h"

namespace trivet::embed::replicas {

// The work is "ROW VERB [SIZE]".
inline absl::StatusOr<std::string> TestWork(Rows& rows,
                                            const std::string& work) {
  std::string row;
  std::string verb;
  size_t size = 0;
  std::istringstream(work) >> row >> verb >> size;
  const std::string value = rows.Get(row).value_or("");
  if (verb == "throw") throw std::runtime_error("thrown");
  if (verb == "echo") return std::string(size, 'x');
  if (verb == "take" && value.empty()) return absl::NotFoundError("empty");
  if (verb == "wait" && value.empty())
    return absl::UnavailableError("unknown verb");
  if (verb == "take") rows.Delete(row);
  if (verb == "add") rows.Put(row, value + "x");
  if (verb == "fill") rows.Put(row, std::string(size, 'x'));
  return absl::StrCat(rows.Get(row).value_or("").size());
}

struct RowsTest : ::testing::Test, World {
  RowsTest() { options.work = TestWork; }

  // Reads if `key` is empty.
  ReplicatedRows::Result Call(char via, const std::string& key,
                              const Part& part) {
    return Await<ReplicatedRows::Result>([&](auto done) {
      if (key.empty()) return node(via).ReadAsync(part, timeout, done);
      node(via).CommitAsync(key, part, timeout, done);
    });
  }
  // Returns the result or the error, without its payloads.
  std::string Ask(char via, const std::string& key, const Part& part) {
    const ReplicatedRows::Result result = Call(via, key, part);
    return result.value_or(
        result.status().ToString(absl::StatusToStringMode::kWithNoExtraData));
  }
  std::string Do(char via, const std::string& key, const std::string& work) {
    return Ask(via, key, {work.substr(0, work.find_first_of(" /")), work});
  }

  void Restart(std::string_view names) {
    Kill(names);
    Start(names);
  }

  absl::Duration timeout = absl::Minutes(2);
};

}  // namespace trivet::embed::replicas

#endif  // TRIVET_TESTS_PARTS_REPLICAS_ROWS_TEST_H_
