// SPDX-License-Identifier: Apache-2.0
//
// Runbook: runs the `console` blocks of a page in src/manual/runbooks, and
// compares their output with the page. The test causes the incident, and does
// the steps that are no commands. It fails if it leaves a command out.
//
// The comparison ignores spacing, and the values that differ between runs. In
// the page, "..." stands for any text. The real output goes to the test's log.

#ifndef TRIVET_TESTS_SUPPORT_RUNBOOK_H_
#define TRIVET_TESTS_SUPPORT_RUNBOOK_H_

#include <algorithm>
#include <cstddef>
#include <iostream>
#include <map>
#include <regex>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "gtest/gtest.h"
#include "tests/support/manual_sql.h"
#include "tests/support/process.h"
#include "tests/support/real_time.h"

namespace trivet {

class Runbook {
 public:
  using Variables = std::map<std::string, std::string>;

  // The regular expression `varying` matches the values to ignore, besides
  // paths and random ids. A host name before a colon is no such id.
  Runbook(const std::string& tool, const std::string& name, Variables variables,
          const std::string& varying)
      : name_(name),
        page_("src/manual/runbooks/" + name + ".md"),
        variables_(std::move(variables)),
        varying_(R"(\B/[\w./-]+|\b[0-9a-f]{8,}\b(?![\w.-]*:\d)|)" + varying) {
    Set("TOOL", tool);
    bool is_inside = false;
    const Words lines = absl::StrSplit(TextOfSource(page_), '\n');
    for (const std::string& line : lines) {
      if (absl::StartsWith(line, "```")) {
        is_inside = line == "```console";
      } else if (is_inside && absl::StartsWith(line, "$ ")) {
        steps_.push_back({line.substr(2), ""});
      } else if (is_inside) {
        steps_.at(steps_.size() - 1).output.append(line).append("\n");
      }
    }
  }
  ~Runbook() {
    for (const Step& step : steps_)
      ADD_FAILURE() << page_ << ": the test has not run " << step.command;
  }
  Runbook(const Runbook&) = delete;
  Runbook& operator=(const Runbook&) = delete;

  const std::string& page() const { return page_; }

  void Set(const std::string& variable, const std::string& value) {
    variables_[variable] = value;
  }

  // Runs the first remaining command that contains `words`. Returns the first
  // line of its output.
  std::string Run(const std::string& words) {
    const Step step = Take(words);
    const Result result = Execute(step);
    Check(step, result, 0);
    return result.output.substr(0, result.output.find('\n'));
  }

  // Like Run, but repeats the command until it prints what the page shows, and
  // exits with `status`.
  void Await(const std::string& words, int status = 0) {
    const Step step = Take(words);
    Result result;
    Eventually([&] {
      result = Execute(step);
      return result.status == status && Matches(step.output, result.output);
    });
    Check(step, result, status);
  }

  // Expects that the page's first `text` block after `words` shows `message`.
  void ExpectShows(const std::string& words, const std::string& message) const {
    Check({words, BlockAfter(page_, words, "text")}, {0, message + "\n"}, 0);
  }

  // Expects that `message` ends with this page's name, and names no other.
  void ExpectNamedBy(const std::string& message) const {
    EXPECT_EQ(
        message.substr(std::min(message.find(" (runbook: "), message.size())),
        " (runbook: " + name_ + ")")
        << message;
  }

 private:
  struct Step {
    std::string command;
    std::string output;
  };
  struct Result {
    int status = 0;
    std::string output;
  };

  Step Take(const std::string& words) {
    for (auto step = steps_.begin(); step != steps_.end(); ++step) {
      if (!absl::StrContains(step->command, words)) continue;
      Step taken = std::move(*step);
      steps_.erase(step);
      return taken;
    }
    ADD_FAILURE() << page_ << " has no further command with " << words;
    return {"true", ""};
  }

  // Answers the tool's question as the page does, and echoes like a terminal.
  Result Execute(const Step& step) const {
    const std::string prompt = " to go on: ";
    std::smatch answer;
    std::regex_search(step.output, answer, std::regex(prompt + "(\\w+)"));
    Words words = {"/usr/bin/env"};
    for (const auto& [name, value] : variables_)
      words.push_back(absl::StrCat(name, "=", value));
    words.insert(words.end(),
                 {"sh", "-c",
                  absl::StrCat(R"(trivet() { "$TOOL" "$@"; }; echo )",
                               answer.str(1), " | ", step.command)});
    Process shell(Process::InThisSession(), words);
    const int status = shell.Status();
    return {status,
            absl::StrReplaceAll(shell.said(),
                                {{prompt, prompt + answer.str(1) + "\n"}})};
  }

  void Check(const Step& step, const Result& result, int status) const {
    std::cout << page_ << "$ " << step.command << "\n" << result.output;
    EXPECT_EQ(result.status, status);
    EXPECT_TRUE(Matches(step.output, result.output)) << "the page shows:\n"
                                                     << step.output;
  }

  std::string Masked(const std::string& text) const {
    Words lines = absl::StrSplit(text, '\n', absl::SkipWhitespace());
    for (std::string& line : lines) {
      absl::RemoveExtraAsciiWhitespace(&line);
      line = std::regex_replace(line, varying_, "*");
    }
    // The tool orders branches by their databases' ids, which are random.
    const auto is_branch = [](const std::string& line) {
      return absl::StartsWith(line, "branch ");
    };
    const auto first = std::find_if(lines.begin(), lines.end(), is_branch);
    std::sort(first, std::find_if_not(first, lines.end(), is_branch));
    return absl::StrJoin(lines, " ");
  }

  bool Matches(const std::string& shown, const std::string& printed) const {
    const std::string text = "^" + Masked(printed) + "$";
    size_t at = 0;
    Words parts = absl::StrSplit("^" + Masked(shown) + "$", "...");
    for (std::string& part : parts) {
      absl::StripAsciiWhitespace(&part);
      at = text.find(part, at);
      if (at == std::string::npos) return false;
      at += part.size();
    }
    return true;
  }

  const std::string name_;
  const std::string page_;
  Variables variables_;
  const std::regex varying_;
  std::vector<Step> steps_;  // Those that have not run yet.
};

}  // namespace trivet

#endif  // TRIVET_TESTS_SUPPORT_RUNBOOK_H_
