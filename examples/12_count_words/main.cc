// SPDX-License-Identifier: Apache-2.0
//
// Workers count the words of a file. Each part of it is a partition, so a dead
// worker's parts go to the others. See run.sh.

#include <csignal>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <ios>
#include <iostream>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/locks.h"

namespace {

constexpr int kParts = 25;
using Counts = std::map<std::string, uint64_t>;

std::string ResultOf(const std::string& folder, int part) {
  return absl::StrCat(folder, "/part-", part);
}

int PartsDone(const std::string& folder) {
  int done = 0;
  for (int part = 0; part < kParts; ++part)
    done += std::filesystem::exists(ResultOf(folder, part)) ? 1 : 0;
  return done;
}

// Returns the size of the byte-order mark.
int64_t StartOfText(const std::string& path) {
  if (!std::filesystem::is_regular_file(path) || !std::ifstream(path))
    throw std::runtime_error(path + " is not a readable regular file");
  std::string head(3, ' ');
  std::ifstream(path).read(head.data(), 3);
  if (absl::StartsWith(head, "\xff\xfe") ||
      absl::StartsWith(head, "\xfe\xff") || absl::StrContains(head, '\0')) {
    throw std::runtime_error(
        path + " is UTF-16 or binary; convert it to UTF-8 with iconv");
  }
  return head == "\xef\xbb\xbf" ? 3 : 0;
}

// Counts the words that begin in one part.
Counts Count(const std::string& path, int part) {
  const int64_t start = StartOfText(path);
  const int64_t size =
      static_cast<int64_t>(std::filesystem::file_size(path)) - start;
  const int64_t end = start + size * (part + 1) / kParts;
  int64_t at = start + size * part / kParts;
  std::ifstream file(path);
  file.exceptions(std::ios::badbit);
  const auto is_letter = [](int c) {
    return c >= 0 && c != ' ' && (c < '\t' || c > '\r');
  };
  bool is_continued = at > start && is_letter(file.seekg(at - 1).get());
  file.seekg(at);
  Counts counts;
  for (std::string word; at < end || !word.empty(); ++at) {
    if (const int c = file.get(); !is_letter(c)) {
      if (!word.empty()) ++counts[std::exchange(word, "")];
      is_continued = false;
    } else if (!is_continued) {
      word += static_cast<char>(c);
    }
  }
  return counts;
}

void Print(const Counts& counts, std::ostream& out) {
  for (const auto& [word, count] : counts)
    out << std::setw(7) << count << " " << word << "\n";
  if (!out.flush()) throw std::runtime_error("cannot write the counts");
}

// A part that is counted twice has the same result, so it needs no fence.
void Store(const Counts& counts, const std::string& folder, int part,
           const std::string& id) {
  const std::string draft = absl::StrCat(ResultOf(folder, part), ".", id);
  std::ofstream out(draft);
  Print(counts, out);
  if (id == "doomed") std::raise(SIGKILL);
  std::filesystem::rename(draft, ResultOf(folder, part));
  std::cerr << absl::StrCat("\r", 100 * PartsDone(folder) / kParts,
                            "% counted ");
}

void Work(const std::string& path, const std::string& folder,
          const std::string& url, const std::string& id) {
  StartOfText(path);
  trivet::LocksOptions options;
  options.client.lease.ttl = absl::Seconds(3);  // The wait for a dead worker.
  const auto locks = trivet::Locks::Open(url, options).value();
  const auto work = [&](int part, const trivet::HeldLock& /*held*/) {
    try {
      if (!std::filesystem::exists(ResultOf(folder, part)))
        Store(Count(path, part), folder, part, id);
      if (PartsDone(folder) == kParts) locks->RequestStop();
    } catch (const std::exception& error) {
      std::cerr << absl::StrCat(error.what(), "\n");
      locks->RequestStop();  // Another worker may succeed.
    }
    return absl::OkStatus();  // It is called again after a second.
  };
  const std::string name = std::filesystem::path(folder).filename();
  trivet::Partitions::Start(locks.get(), name, kParts, work)
      .value()
      ->AwaitStop();
}

void Merge(const std::string& folder) {
  if (PartsDone(folder) < kParts)
    throw std::runtime_error("the count is incomplete");
  Counts total;
  for (int part = 0; part < kParts; ++part) {
    std::ifstream in(ResultOf(folder, part));
    std::string word;
    for (uint64_t count = 0; in >> count >> word;) total[word] += count;
  }
  Print(total, std::cout);
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc == 5) {
    Work(argv[1], argv[2], argv[3], argv[4]);
  } else if (argc == 2) {
    Merge(argv[1]);
  } else {
    throw std::runtime_error(
        "usage: count_words FILE FOLDER URL WORKER, then count_words FOLDER");
  }
  return 0;
} catch (const std::exception& error) {
  std::cerr << absl::StrCat(error.what(), "\n");
  return 1;
}
