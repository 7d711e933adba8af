// SPDX-License-Identifier: Apache-2.0
//
// FileResource: a Resource whose state is a folder, and survives its process.
//
// The work "no" and "read" gets those votes. Other work is kept in a file,
// which a commit moves to the folder "done".

#ifndef TRIVET_TESTS_SUPPORT_FILE_RESOURCE_H_
#define TRIVET_TESTS_SUPPORT_FILE_RESOURCE_H_

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_replace.h"
#include "trivet/txn/resource.h"
#include "trivet/txn/transaction.h"

namespace trivet {

class FileResource : public Resource {
 public:
  explicit FileResource(const std::string& folder)
      : prepared_(folder + "/prepared/"), done_(folder + "/done/") {
    std::filesystem::create_directories(prepared_);
    std::filesystem::create_directories(done_);
  }

  void Prepare(const TxnId& id, std::string work,
               absl::AnyInvocable<void(Vote) &&> done) override {
    if (work == "no") return std::move(done)({Vote::kNo, "refused"});
    if (work == "read") return std::move(done)(Vote::kReadOnly);
    std::ofstream(prepared_ + NameOf(id)) << work;
    on_prepared();
    std::move(done)(Vote::kYes);
  }

  void Apply(const TxnId& id, Decision decision, std::string work,
             absl::AnyInvocable<void(absl::Status) &&> done) override {
    const absl::Status status = on_apply(work);
    std::error_code repeated;
    if (status.ok() && decision == Decision::kCommit) {
      std::filesystem::rename(prepared_ + NameOf(id), done_ + NameOf(id),
                              repeated);
    } else if (status.ok()) {
      std::filesystem::remove(prepared_ + NameOf(id), repeated);
    }
    std::move(done)(status);
  }

  void ListPrepared(
      absl::AnyInvocable<void(absl::StatusOr<std::vector<TxnId>>) &&> done)
      override {
    std::move(done)(prepared());
  }

  std::vector<TxnId> prepared() const { return IdsIn(prepared_); }
  std::vector<TxnId> committed() const { return IdsIn(done_); }

  std::function<void()> on_prepared = [] {};
  std::function<absl::Status(const std::string&)> on_apply = [](const auto&) {
    return absl::OkStatus();
  };

 private:
  static std::string NameOf(const TxnId& id) {
    return absl::StrReplaceAll(id.ToString(), {{"/", " "}});
  }
  static std::vector<TxnId> IdsIn(const std::string& folder) {
    std::vector<TxnId> ids;
    for (const auto& file : std::filesystem::directory_iterator(folder)) {
      const std::string name = file.path().filename();
      ids.push_back(
          TxnId::Parse(absl::StrReplaceAll(name, {{" ", "/"}})).value());
    }
    std::sort(ids.begin(), ids.end());
    return ids;
  }

  const std::string prepared_;
  const std::string done_;
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_FILE_RESOURCE_H_
