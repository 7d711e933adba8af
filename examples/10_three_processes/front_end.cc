// SPDX-License-Identifier: Apache-2.0
//
// A front end. It asks the bank to move an amount from east to west. Any number
// can run at once, because it needs no port, store or election.

#include <iostream>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cluster.h"
#include "trivet/service.h"

namespace {

enum Exit { kPaid = 0, kFailed = 1, kUsage = 2, kRefused = 3, kUnknown = 4 };

// A web server would call this from any of its threads, on one client.
Exit Pay(trivet::CoordinatorClient& bank, const std::string& id,
         const std::string& amount) {
  trivet::CommitOptions options;
  options.line = "east's account";  // All payments need this one row.
  // A repeat with the same id moves nothing, and gets the same answer.
  const trivet::CommitResult result =
      bank.Commit(id, {{"east", "-" + amount}, {"west", amount}},
                  absl::Seconds(30), options);
  std::cout << id << ": ";
  switch (result.status().code()) {
    case absl::StatusCode::kOk:
      std::cout << "east has " << result->at(0) << ", west has "
                << result->at(1) << "\n";
      return kPaid;
    case absl::StatusCode::kFailedPrecondition:  // A new attempt needs a new
                                                 // id.
      std::cout << trivet::RefusalOf(result.status()).message() << "\n";
      return kRefused;
    case absl::StatusCode::kAlreadyExists:
      std::cout << "this id was used for another amount\n";
      return kFailed;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kNotFound:
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kUnauthenticated:
    case absl::StatusCode::kUnimplemented:
      std::cout << "correct this: " << result.status().message() << "\n";
      return kFailed;
    default:  // It may have been paid.
      std::cout << "send it again later: " << result.status().message() << "\n";
      return kUnknown;
  }
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): bad_alloc may end the process.
int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: front_end FOLDER ID AMOUNT\n";
    return kUsage;
  }
  const auto bank = OrExit(trivet::OpenCoordinatorClient(
      {"bank", AddressesOf(argv[1], "bank"), kFrontEnds}));
  return Pay(*bank, argv[2], argv[3]);
}
