// SPDX-License-Identifier: Apache-2.0

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <string>

#include "absl/strings/ascii.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/overload/rows.h"

namespace trivet {
namespace overload {
namespace {

// These entry points pass their calls on to the one beside them, or use its
// queue.
std::map<std::string, std::string> Wrappers() {
  const std::string coordinator = "coordinator.h:CommitAsync";
  const std::string cluster = "cluster.h:CommitAsync";
  return {
      {"elected.h:CommitAsync", coordinator},
      {"elected.h:LookUpAsync", coordinator},
      {"host.h:CommitAsync", cluster},
      {"host.h:LookUpAsync", cluster},
      {"host.h:TransactAsync", "cluster.h:TransactAsync"},
      {"lock_client.h:LockAtMostEveryAsync", "lock_client.h:LockOncePerAsync"},
      {"storage.h:TransactAsync", "cluster.h:TransactAsync"},
  };
}

// No crowd calls these methods. They manage a process, or end a lease that
// another call has granted.
bool NeedsNoRow(const std::string& method) {
  const std::set<std::string> methods = {
      "MarkDoneAsync", "MarkFailedAsync", "OpenAsync",     "ReadmitAsync",
      "ReleaseAsync",  "ResignAsync",     "SetNodesAsync", "StopAsync"};
  return methods.count(method) > 0;
}

// Adds the methods outside of comments whose names end in "Async".
void AddEntryPoints(const std::filesystem::path& header,
                    std::set<std::string>* found) {
  std::ifstream file(header);
  for (std::string line; std::getline(file, line);) {
    line = line.substr(0, line.find("//"));
    const size_t suffix = line.find("Async(");
    if (suffix == std::string::npos) continue;
    size_t begin = suffix;
    while (begin > 0 &&
           absl::ascii_isalpha(static_cast<unsigned char>(line[begin - 1])))
      --begin;
    const std::string method = line.substr(begin, suffix - begin) + "Async";
    if (!NeedsNoRow(method))
      found->insert(header.filename().string() + ":" + method);
  }
}

TEST(OverloadTableTest, EachAsynchronousEntryPointHasARow) {
  std::set<std::string> declared;
  for (const auto& entry :
       std::filesystem::recursive_directory_iterator("include/trivet")) {
    if (entry.path().extension() == ".h")
      AddEntryPoints(entry.path(), &declared);
  }
  std::set<std::string> covered;
  for (const Row& row : AllRows()) covered.insert(row.entry_point);
  for (const auto& [wrapper, wrapped] : Wrappers()) {
    EXPECT_EQ(covered.count(wrapped), 1) << wrapper;
    covered.insert(wrapper);
  }
  EXPECT_THAT(declared, ::testing::ContainerEq(covered))
      << "give a new entry point a row in tests/overload/rows.cc";
}

}  // namespace
}  // namespace overload
}  // namespace trivet
