// SPDX-License-Identifier: Apache-2.0
//
// CommitContractTest: what Commit promises on an ElectedCoordinator and on a
// CoordinatorClient. Each test program instantiates it for one kind of
// database.

#ifndef TRIVET_TESTS_PARTS_ROLES_COMMIT_CONTRACT_H_
#define TRIVET_TESTS_PARTS_ROLES_COMMIT_CONTRACT_H_

#include <memory>
#include <ostream>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "trivet/parts/databases/sql_session.h"
#include "trivet/txn/resource.h"

namespace trivet {
namespace commit_contract {

// The databases "east" and "west", each with the tables of account.h.
class Accounts {
 public:
  virtual ~Accounts() = default;

  // `handler` takes the place of ChangeBalance.
  virtual std::unique_ptr<Resource> Open(const std::string& name,
                                         SqlWork handler) = 0;

  // Runs `sql` on a connection that trivet does not know.
  virtual std::string Read(const std::string& name, const std::string& sql) = 0;
};

struct Variant {
  std::unique_ptr<Accounts> (*create_accounts)();
  bool has_front_end;

  friend std::ostream& operator<<(std::ostream& out, const Variant& variant) {
    return out << (variant.has_front_end ? "FromAFrontEnd" : "Directly");
  }
};

template <typename Kind>
std::vector<Variant> VariantsOf() {
  const auto create = []() -> std::unique_ptr<Accounts> {
    return std::make_unique<Kind>();
  };
  return {{create, /*has_front_end=*/false}, {create, /*has_front_end=*/true}};
}

class CommitContractTest : public ::testing::TestWithParam<Variant> {};

}  // namespace commit_contract
}  // namespace trivet

#endif  // TRIVET_TESTS_PARTS_ROLES_COMMIT_CONTRACT_H_
