// SPDX-License-Identifier: Apache-2.0
//
// Routing: sends each request to the owners of its rows, and moves a row whose
// owner has changed.
//
// Thread safety: call it on the loop's thread. Destroy the Host first.

#ifndef OWN_SERVER_ROUTING_H_
#define OWN_SERVER_ROUTING_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "owners.h"
#include "trivet/embed.h"

inline constexpr absl::Duration kTimeout = absl::Seconds(10);

// Runs the branches of Routing::Move. Their work is a zero byte, a verb, a row
// in base64, and a value. The application's work must not start with a zero.
inline absl::StatusOr<std::string> RunMove(const Owners& owners,
                                           trivet::embed::Rows& rows,
                                           const std::string& work) {
  const std::vector<std::string> words =
      absl::StrSplit(work.substr(1), absl::MaxSplits(' ', 2));
  std::string row;
  absl::Base64Unescape(words.at(1), &row);
  if (words[0] == "put") {
    rows.Put(row, words.at(2));
    return "";
  }
  if (owners.Check(row).ok())
    return absl::Status(kWrongNode,
                        owners.self() + " has not begun its hand-over");
  const std::optional<std::string> value = rows.Get(row);
  if (!value.has_value()) return absl::NotFoundError("no row to move");
  if (words[0] == "read") return *value;
  rows.Delete(row);
  return "";
}

class Routing {
 public:
  using Host = trivet::embed::Host;
  using Done = std::function<void(const Host::Results&)>;
  using Moved = std::function<void(const absl::Status&)>;
  // Rows, each with its work. A branch has the work of all rows of its node.
  using Changes = std::vector<std::pair<std::string, std::string>>;

  Routing(Host* host, const Owners* owners) : host_(host), owners_(owners) {}

  // Like Host::RunOnceAsync.
  // [run]
  void Run(const std::string& key, const Changes& changes, const Done& done) {
    Try(key, Split(changes, &Owners::Old), [=](const Answer& old) {
      // kAlreadyExists may mean that the key has committed by the new ring.
      if (RefusalOf(old) != kWrongNode &&
          !absl::IsAlreadyExists(ResultsOf(old).status()))
        return done(ResultsOf(old));
      MoveAll(RowsOf(changes), [=](const absl::Status& moved) {
        if (!moved.ok()) return done(absl::UnavailableError(moved.message()));
        Try(key, Split(changes, &Owners::New),
            [=](const Answer& answer) { done(ResultsOf(answer)); });
      });
    });
  }
  // [/run]

  // After OK, the new owner may serve `row`. After kWrongNode, the old one
  // still does. A row cannot change between the read and the move, because its
  // old owner allows the read only once it refuses all other work on the row.
  void Move(const std::string& row, const Moved& done) {
    const std::string from = owners_->Old(row);
    const std::string to = owners_->New(row);
    if (from == to) return done(absl::OkStatus());
    const auto end = [=](const Answer& answer) {
      if (RefusalOf(answer) == absl::StatusCode::kNotFound)
        return done(absl::OkStatus());
      done(RefusalOf(answer) == kWrongNode ? answer->RefusalStatus()
                                           : ResultsOf(answer).status());
    };
    Try(NewKey(), {{from, WorkOf("read", row)}}, [=](const Answer& read) {
      if (!ResultsOf(read).ok()) return end(read);
      Try(NewKey(),
          {{from, WorkOf("take", row)},
           {to, WorkOf("put", row) + read->results[0]}},
          end);
    });
  }

  void MoveAll(const std::set<std::string>& rows, const Moved& done) {
    if (rows.empty()) return done(absl::OkStatus());
    const auto left = std::make_shared<size_t>(rows.size());
    const auto result = std::make_shared<absl::Status>();
    for (const std::string& row : rows) {
      Move(row, [=](const absl::Status& moved) {
        result->Update(moved);
        if (--*left == 0) done(*result);
      });
    }
  }

  // Writes a row of this node by a two-phase commit.
  void PutHere(const std::string& row, const std::string& value,
               const Moved& done) {
    Try(NewKey(), {{owners_->self(), WorkOf("put", row) + value}},
        [=](const Answer& answer) { done(ResultsOf(answer).status()); });
  }

 private:
  using Answer = absl::StatusOr<trivet::Outcome>;

  static absl::StatusCode RefusalOf(const Answer& answer) {
    return answer.ok() ? answer->RefusalStatus().code() : absl::StatusCode::kOk;
  }

  static Host::Results ResultsOf(const Answer& answer) {
    // In the results, kFailedPrecondition means the application's refusal.
    if (absl::IsFailedPrecondition(answer.status()))
      return absl::UnavailableError(answer.status().message());
    if (!answer.ok()) return answer.status();
    if (RefusalOf(answer) == kWrongNode)
      return absl::UnavailableError(answer->reason);
    if (!answer->ToStatus().ok()) return answer->ToStatus();
    return answer->results;
  }

  static std::set<std::string> RowsOf(const Changes& changes) {
    std::set<std::string> rows;
    for (const auto& change : changes) rows.insert(change.first);
    return rows;
  }

  static std::string WorkOf(const char* verb, const std::string& row) {
    return '\0' + absl::StrCat(verb, " ", absl::Base64Escape(row), " ");
  }

  std::string NewKey() {
    return absl::StrCat("move ", random_(), " ", random_(), " ", random_());
  }

  std::vector<trivet::Branch> Split(const Changes& changes,
                                    decltype(&Owners::Old) owner_of) const {
    std::map<std::string, std::string> works;
    for (const auto& [row, work] : changes)
      works[(owners_->*owner_of)(row)] += work;
    std::vector<trivet::Branch> branches;
    branches.reserve(works.size());
    for (const auto& [node, work] : works) branches.push_back({node, work});
    return branches;
  }

  void Try(const std::string& key, std::vector<trivet::Branch> branches,
           Host::Done<Answer> done) {
    trivet::RunOptions options;
    options.key = key;
    host_->RunOnceWithAsync(options, std::move(branches), kTimeout,
                            std::move(done));
  }

  Host* const host_;
  const Owners* const owners_;
  std::random_device random_;
};

#endif  // OWN_SERVER_ROUTING_H_
