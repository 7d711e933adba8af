// SPDX-License-Identifier: Apache-2.0
//
// The bank's configuration, which all nodes share. README.md has its format.

#ifndef BANK_NODES_FILE_H_
#define BANK_NODES_FILE_H_

#include <cstddef>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "trivet/cluster.h"

// Ignores the carriage return and the byte-order mark that some editors write.
inline std::vector<std::string> WordsOf(const std::string& line) {
  return absl::StrSplit(absl::StripPrefix(line, "\xEF\xBB\xBF"),
                        absl::ByAnyChar(" \t\r"), absl::SkipEmpty());
}

struct NodesFile {
  static absl::StatusOr<NodesFile> Read(const std::string& path) {
    std::ifstream stream(path);
    if (!stream) return absl::NotFoundError("cannot read " + path);
    NodesFile file;
    file.path = path;
    int number = 1;
    for (std::string line; std::getline(stream, line); ++number) {
      if (file.Add(WordsOf(line.substr(0, line.find('#'))))) continue;
      return absl::InvalidArgumentError(absl::StrCat(
          path, ":", number, ": \"", absl::CEscape(line),
          "\" is invalid; write one line \"list VERSION NAME...\", and one "
          "line \"address NAME ADDRESS\" for each node, in UTF-8"));
    }
    if (file.list.nodes.empty())
      return absl::InvalidArgumentError(path + " has no line \"list ...\"");
    for (const auto& [name, weight] : file.list.nodes) {
      absl::Status status = file.AddressOf(name).status();
      if (!status.ok()) return status;
    }
    return file;
  }

  // Returns false if the line is invalid, or repeats an earlier setting.
  bool Add(const std::vector<std::string>& words) {
    if (words.empty()) return true;
    if (words[0] == "address")
      return words.size() == 3 && addresses.emplace(words[1], words[2]).second;
    if (words[0] != "list" || words.size() < 3 || list.number > 0) return false;
    for (size_t i = 2; i < words.size(); ++i) {
      if (!list.nodes.emplace(words[i], /*weight=*/1).second) return false;
    }
    return absl::SimpleAtoi(words[1], &list.number) && list.number > 0;
  }

  absl::StatusOr<std::string> AddressOf(const std::string& name) const {
    const auto found = addresses.find(name);
    if (found != addresses.end()) return found->second;
    return absl::InvalidArgumentError(
        absl::StrCat(path, " has no line \"address ", name, " ADDRESS\""));
  }

  std::string path;
  trivet::embed::NodeList list;
  std::map<std::string, std::string> addresses;
};

// Returns the address that the file has now, or "". The transport asks every
// second, and must not be kept waiting, so the file belongs on a local disk.
inline std::string CurrentAddressOf(const std::string& name,
                                    const std::string& path) {
  const absl::StatusOr<NodesFile> file = NodesFile::Read(path);
  return file.ok() ? file->AddressOf(name).value_or("") : "";
}

#endif  // BANK_NODES_FILE_H_
