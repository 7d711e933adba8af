// SPDX-License-Identifier: Apache-2.0
//
// The bank's command lines.

#ifndef BANK_ARGUMENTS_H_
#define BANK_ARGUMENTS_H_

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "trivet/adapters/grpc/grpc_transport.h"
#include "trivet/cluster.h"

inline absl::Status UsageError(const std::string& why) {
  return absl::InvalidArgumentError(
      why +
      "\nusage: bank NAME FOLDER NODES_FILE [--create] [--tls FOLDER] "
      "[--keep-serving] [--replay]"
      "\n       bank --verify FOLDER"
      "\n       bank --repair NAME=FOLDER... [--damaged NAME,...] [--dry-run] "
      "[--delete-copies]");
}

// Whether a word that is not an option follows words[i].
inline bool HasValue(const std::vector<std::string>& words, size_t i) {
  return i + 1 < words.size() && !words[i + 1].empty() &&
         !absl::StartsWith(words[i + 1], "-");
}

struct NodeArguments {
  static absl::StatusOr<NodeArguments> Parse(
      const std::vector<std::string>& words) {
    NodeArguments args;
    std::vector<std::string> plain;
    std::string certificates;
    for (size_t i = 0; i < words.size(); ++i) {
      if (words[i] == "--create") {
        args.create = true;
      } else if (words[i] == "--keep-serving") {
        args.keep_serving = true;
      } else if (words[i] == "--replay") {
        args.replay = true;
      } else if (words[i] == "--tls") {
        if (!HasValue(words, i)) return UsageError("--tls needs a folder");
        certificates = words[++i] + "/";
      } else if (absl::StartsWith(words[i], "-")) {
        return UsageError("a node has no option " + words[i]);
      } else {
        plain.push_back(words[i]);
      }
    }
    if (plain.size() != 3)
      return UsageError("give a name, a folder and a nodes file");
    args.name = plain[0];
    args.folder = plain[1];
    args.nodes_file = plain[2];
    if (!certificates.empty()) {
      const std::string own = certificates + args.name;
      args.tls = {certificates + "ca.pem", own + ".pem", own + ".key"};
    }
    return args;
  }

  std::string name;
  std::string folder;
  std::string nodes_file;
  bool create = false;
  bool keep_serving = false;  // After the end of the input.
  bool replay = false;        // Only for the replay after a repair.
  std::optional<trivet::TlsFiles> tls;
};

struct RepairArguments {
  // words[0] is "--repair".
  static absl::StatusOr<RepairArguments> Parse(
      const std::vector<std::string>& words) {
    RepairArguments args;
    for (size_t i = 1; i < words.size(); ++i) {
      if (words[i] == "--dry-run") {
        args.options.dry_run = true;
      } else if (words[i] == "--delete-copies") {
        args.options.may_delete_copies = true;
      } else if (words[i] == "--damaged") {
        if (!HasValue(words, i)) return UsageError("--damaged needs names");
        const std::set<std::string> names = absl::StrSplit(words[++i], ',');
        args.options.damaged.insert(names.begin(), names.end());
      } else if (absl::Status added = args.AddFolder(words[i]); !added.ok()) {
        return added;
      }
    }
    if (args.folders.empty()) return UsageError("give each node's folder");
    for (const std::string& name : args.options.damaged) {
      if (args.folders.count(name) == 0)
        return UsageError("the damaged node \"" + name + "\" has no folder");
    }
    return args;
  }

  absl::Status AddFolder(const std::string& word) {
    if (absl::StartsWith(word, "-"))
      return UsageError("a repair has no option " + word);
    const std::pair<std::string, std::string> pair =
        absl::StrSplit(word, absl::MaxSplits('=', 1));
    if (pair.first.empty() || pair.second.empty())
      return UsageError("\"" + word + "\" is not NAME=FOLDER");
    if (!folders.insert(pair).second)
      return UsageError("node " + pair.first + " has two folders");
    return absl::OkStatus();
  }

  std::map<std::string, std::string> folders;
  trivet::embed::ClusterRepairOptions options;
};

#endif  // BANK_ARGUMENTS_H_
