// SPDX-License-Identifier: Apache-2.0

#include <algorithm>
#include <cctype>
#include <cstddef>
#include <map>
#include <regex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/tidy/rules.h"
#include "tests/tidy/source.h"

namespace trivet {
namespace tidy {
namespace {

bool IsLibrary(const Source& source) {
  return source.IsCpp() && (source.IsBelow("include") || source.IsBelow("src"));
}

// The room that a path below include/ or src/, or the name of an include,
// belongs to: "ring", "adapters/file", "config"; empty for everything else.
std::string RoomOf(const std::string& path) {
  static const std::regex front_door(R"((include/)?trivet/(?!config)\w+\.h)");
  static const std::regex of_an_adapter(
      R"((include/)?trivet/internal/(asio|rocksdb).*)");
  static const std::regex in_room(
      R"((include/)?(trivet|src)/((adapters/|parts/)?\w+)[/.].*)");
  if (std::regex_match(path, front_door)) return "front door";
  std::smatch match;
  if (std::regex_match(path, match, of_an_adapter))
    return "adapters/" + match[2].str();
  if (Contains(path, "trivet/internal/")) return "host";
  return std::regex_match(path, match, in_room) ? match[3].str() : "";
}

// Finds any of `words`, which are regular expressions, in the code.
Violations FindWords(const Source& source, const std::string& text,
                     const std::vector<std::string>& words,
                     const std::string& why) {
  Violations violations;
  for (const std::string& word : words) {
    ForEachMatch(text, word, [&](size_t offset, const std::string& match) {
      violations.push_back(
          {source.path, LineOf(text, offset), "'" + match + "': " + why});
    });
  }
  return violations;
}

// --- Includes ----------------------------------------------------------------

// The table of folders in src/README.md. "interfaces" are those headers of the
// modules that a host implements: never a driver or a machine.
bool RoomMayInclude(const std::string& room, const std::string& header) {
  static const std::map<std::string, std::set<std::string>> open = {
      {"internal", {"host"}},
      {"ring", {"internal"}},
      {"lock", {"host", "internal"}},
      {"txn", {"host", "internal"}},
      {"io", {"host", "internal"}},
      {"store", {"host", "internal", "interfaces", "io"}},
      {"adapters",
       {"host", "internal", "interfaces", "io", "store", "parts/databases"}},
      {"adapters/asio", {"adapters/thread", "lock", "adapters/backends"}},
      {"adapters/backends", {"adapters", "lock", "txn", "parts/locks"}},
      {"adapters/grpc", {"adapters/inprocess"}},
      {"adapters/prometheus",
       {"txn", "parts/shards", "parts/embed", "parts/cluster"}},
      {"adapters/rocksdb", {"parts/embed"}},
      {"parts", {"host", "internal"}},
      {"parts/cluster", {"ring", "lock", "txn", "parts/embed"}},
      {"parts/databases", {"interfaces", "io"}},
      {"parts/embed",
       {"lock", "txn", "io", "parts/databases", "adapters/thread",
        "adapters/quorum"}},
      {"parts/locks", {"lock", "io", "adapters/thread"}},
      {"parts/node", {"txn", "adapters/grpc", "adapters/thread"}},
      {"parts/replicas",
       {"lock", "txn", "parts/shards", "parts/embed", "adapters/thread"}},
      {"parts/roles",
       {"lock", "txn", "io", "store", "parts/locks", "adapters/backends",
        "adapters/file"}},
      {"parts/server",
       {"lock", "txn", "io", "parts/node", "parts/embed", "parts/cluster",
        "parts/replicas", "adapters/grpc"}},
      {"parts/shards", {"ring", "lock"}},
      {"testing", {"host", "internal", "ring", "lock", "txn", "parts/shards"}},
  };
  static const std::set<std::string> interfaces = {
      "src/lock/backend_checks.h",
      "src/lock/grace_period.h",
      "src/lock/lease_timing.h",
      "trivet/lock/fencing_token.h",
      "trivet/lock/lock_backend.h",
      "trivet/lock/lock_observer.h",
      "trivet/txn/resource.h",
      "trivet/txn/transaction.h",
      "src/lock/cas/cas_observation.h",
      "src/lock/cas/cas_register.h",
      "trivet/lock/cas_lock_backend.h",
      "src/lock/inspect_all.h",
      "src/lock/jobs/job_names.h",
      "src/lock/jobs/job_record.h",
      "trivet/txn/audit.h",
      "src/txn/repair/resource_data.h",
      "src/txn/audit/tally.h",
      "src/txn/audit/markers.h",
      "src/txn/outcome.h",
      "trivet/lock/lock_backend_wrapper.h"};
  const std::string target = RoomOf(header);
  if (target == room || target == "config" || room == "cli") return true;
  if (room == "testing" && header == "trivet/parts/embed/key_value_store.h")
    return true;
  // This header needs no library, so embed still builds without the ring.
  if (room == "parts/embed" && header == "trivet/ring/hash_tag.h") return true;
  if (room == "front door") return target != "testing";
  const auto layer = [](const std::string& name) {
    return name.substr(0, name.find('/'));
  };
  for (const std::string& row : {room, layer(room)}) {
    const auto found = open.find(row);
    if (found == open.end()) continue;
    const std::set<std::string>& allowed = found->second;
    if (allowed.count(target) > 0 || allowed.count(layer(target)) > 0 ||
        (allowed.count("interfaces") > 0 && interfaces.count(header) > 0)) {
      return true;
    }
  }
  return false;
}

// Which foreign headers a room may include, besides abseil's and the C++
// standard library's.
bool RoomMayIncludeForeign(const Source& source, const std::string& room,
                           const Include& include) {
  if (room == "cli" || room == "parts/locks" || room == "front door" ||
      room == "io" || StartsWith(room, "adapters/")) {
    return true;
  }
  if (room == "store" && include.name == "openssl/sha.h") return true;
  if (room == "ring") {  // And what a compiler brings for its processor.
    return include.name == "xxhash.h" || include.name == "emmintrin.h" ||
           include.name == "immintrin.h" || include.name == "arm_neon.h";
  }
  if (room == "testing" && (Contains(source.path, "/conformance/") ||
                            Contains(source.path, "/status_matchers") ||
                            Contains(source.path, "/benchmarks/"))) {
    return StartsWith(include.name, "gtest/") ||
           StartsWith(include.name, "gmock/") ||
           StartsWith(include.name, "benchmark/");
  }
  // The system's own, such as <unistd.h>: for what talks to the kernel.
  return !include.quoted &&
         (room == "internal" || Contains(source.path, "/runner/child_process"));
}

std::string WhyNotIncluded(const Source& source, const Include& include) {
  const std::string& name = include.name;
  const std::string room = RoomOf(source.path);
  const bool ours = StartsWith(name, "trivet/") || StartsWith(name, "src/");
  if (ours && !include.quoted) return "our own headers stand in quotes";
  if (ours) {
    if (source.IsPublicHeader() && StartsWith(name, "src/")) {
      return "a public header includes no private one";
    }
    return RoomMayInclude(room, name) ? "" : room + " may not enter that room";
  }
  if (StartsWith(name, "tests/")) return "the library does not know its tests";
  if (StartsWith(name, "absl/")) return "";
  const bool standard = !include.quoted && !Contains(name, ".");
  if (standard || RoomMayIncludeForeign(source, room, include)) return "";
  return room + " stands on abseil and the standard library only";
}

}  // namespace

Violations CheckIncludes(const Source& source) {
  if (!source.IsCpp()) return {};
  Violations violations;
  for (const Include& include : source.includes) {
    std::string why;
    if (IsLibrary(source)) {
      why = WhyNotIncluded(source, include);
    } else if (source.IsBelow("examples")) {
      if (StartsWith(include.name, "src/") ||
          StartsWith(include.name, "tests/")) {
        why = "an example sees what a stranger sees";
      }
    }
    if (!why.empty()) {
      violations.push_back(
          {source.path, include.line, "includes " + include.name + ": " + why});
    }
  }
  return violations;
}

Violations CheckMachines(const Source& source) {
  static const std::regex is_machine(R"((include|src)/.*_machine\.(h|cc))");
  if (!std::regex_match(source.path, is_machine)) return {};
  Violations violations =
      FindWords(source, source.code,
                {R"(\bvirtual\b)", R"(\bstd::(thread|mutex|atomic|chrono)\b)",
                 R"(\babsl::(Mutex|Now|BitGen|Uniform|Notification)\b)",
                 R"(\b(Executor|Transport)\b)", R"(\bget(random|entropy)\b)",
                 R"(\bclock_gettime\b)"},
                "a machine is pure");
  static const std::regex impure(
      "trivet/host/(executor|transport)\\.h|"
      "absl/(synchronization|random)/.*|absl/time/clock\\.h|"
      "src/internal/(pump|wait|random|call_gate)\\.h|"
      "thread|mutex|atomic|condition_variable|future|chrono|random|ctime");
  for (const Include& include : source.includes) {
    if (std::regex_match(include.name, impure)) {
      violations.push_back(
          {source.path, include.line,
           "includes " + include.name + ": a machine is pure"});
    }
  }
  return violations;
}

Violations CheckForbiddenWords(const Source& source) {
  if (!IsLibrary(source)) return {};
  std::vector<std::string> words = {
      R"(\bthrow\b)",
      R"(\b(u|nano)?sleep(_for|_until)?\s*\()",
      R"(\babsl::SleepFor\b)",
      R"(\bsystem_clock\b)",
      R"(\bCLOCK_REALTIME\b)",
      R"(\bgettimeofday\b)",
      R"(\b(std::)?time\((nullptr|NULL|0|&\w+)\))"};
  // A job's period is a time of day, and its caller reads that. So is the
  // expiry that a credential_process prints, the date of a node's disk, and the
  // time of a line in the log.
  if (source.path != "include/trivet/lock/once_options.h" &&
      source.path != "src/adapters/s3/aws_credentials.cc" &&
      source.path != "src/io/process_log.cc" &&
      source.path != "src/testing/conformance/executor_clock.cc" &&
      source.path != "src/parts/shards/shard_node.cc") {
    words.push_back(R"(\babsl::Now\b)");
  }
  if (!source.IsBelow("src/cli")) {
    words.push_back(R"(\bstd::(cout|cerr|clog)\b)");
  }
  if (source.path != "src/internal/hash_tables.h") {
    words.push_back(R"(\babsl::(flat|node)_hash_\w+)");
  }
  words.push_back(R"(\bTRIVET_MUTANT\b)");
  Violations violations =
      FindWords(source, source.code, words, "not in the library");
  const Violations unfinished =
      FindWords(source, source.text, {R"(\b(TO)(DO)\b|\bFIX(ME)\b|\bX(XX)\b)"},
                "finish it");
  violations.insert(violations.end(), unfinished.begin(), unfinished.end());
  return violations;
}

// src/internal/mutex.h has the reason. Public headers, examples and tests that
// act as a user cannot include that header, so they may use std::mutex.
Violations CheckLocking(const Source& source) {
  static const std::set<std::string> exempt = {
      "src/internal/mutex.h", "src/internal/sleeper.h", "src/io/grpc_mutexes.h",
      "tests/parts/locks/deadlock_detector_test.cc"};
  if (!source.IsCpp() || exempt.count(source.path) > 0) return {};
  const std::string why = "lock with src/internal/mutex.h";
  std::vector<std::string> words = {
      R"(\babsl::(\w*Mutex\w*|CondVar|Notification|Barrier|BlockingCounter)\b)"};
  if (source.IsBelow("src")) {
    words.push_back(R"(\bstd::(\w*mutex|condition_variable\w*)\b)");
    words.push_back(R"(\bpthread_(mutex|rwlock|cond)_t\b)");
  }
  Violations violations = FindWords(source, source.code, words, why);
  for (const Include& include : source.includes) {
    if (StartsWith(include.name, "absl/synchronization/")) {
      violations.push_back(
          {source.path, include.line, "includes " + include.name + ": " + why});
    }
  }
  return violations;
}

Violations CheckVocabulary(const Source& source) {
  if (!source.IsPublicHeader()) return {};
  return FindWords(
      source, source.code,
      {R"(\babsl::(string_view|optional|variant|any|nullopt|make_optional)\b)"},
      "public headers speak std's, which is not abseil's everywhere");
}

Violations CheckTestsDoNotSleep(const Source& source) {
  if (!source.IsCpp() || StartsWith(source.path, "tests/support/real_time")) {
    return {};
  }
  if (!source.IsBelow("tests") && !source.IsBelow("examples")) return {};
  return FindWords(source, source.code,
                   {R"(\b(u|nano)?sleep(_for|_until)?\s*\()",
                    R"(\babsl::SleepFor\b)", R"(\bsystem_clock\b)"},
                   "tests live in virtual time; tests/support/real_time waits");
}

const std::vector<FileRule>& FileRules() {
  static const std::vector<FileRule> rules = {
      {"RoomsEnterOnlyWhomTheyMay", CheckIncludes},
      {"MachinesArePure", CheckMachines},
      {"ForbiddenWordsAreAbsent", CheckForbiddenWords},
      {"ThereIsOneWayToLock", CheckLocking},
      {"PublicHeadersSpeakStdVocabulary", CheckVocabulary},
      {"TestsDoNotSleep", CheckTestsDoNotSleep},
  };
  return rules;
}

}  // namespace tidy
}  // namespace trivet
