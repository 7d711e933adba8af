// SPDX-License-Identifier: Apache-2.0
//
// Workers count the words of a file. Each part of it is a partition, so a dead
// worker's parts go to the others. run.sh starts them, and adds up the results.

#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <fstream>
#include <ios>
#include <iostream>
#include <map>
#include <stdexcept>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/locks.h"

namespace {

constexpr int kParts = 25;

// Writes each word that begins in one part of the file, with its count.
void Count(const std::string& path, int part, std::ofstream out) {
  const auto size = static_cast<int64_t>(std::filesystem::file_size(path));
  std::ifstream file(path);
  std::string word(3, ' ');
  if (!file.is_open()) throw std::runtime_error("cannot read " + path);
  file.read(word.data(), 3).clear();
  file.exceptions(std::ios::badbit);
  if (word[0] == '\xff' || word[0] == '\xfe' || absl::StrContains(word, '\0'))
    throw std::runtime_error(path + " is UTF-16 or binary; convert to UTF-8");
  const int64_t mark = word == "\xef\xbb\xbf" ? 3 : 0;  // Of the byte order.
  const int64_t begin = mark + (size - mark) * part / kParts;
  const int64_t end = mark + (size - mark) * (part + 1) / kParts;
  file.seekg(begin > mark ? begin - 1 : begin);
  if (begin > mark && !absl::ascii_isspace(static_cast<uint8_t>(file.peek())))
    file >> word;  // It begins in an earlier part.
  std::map<std::string, uint64_t> counts;
  while (file >> std::ws && file.tellg() < end && file >> word) ++counts[word];
  for (const auto& [text, count] : counts) out << count << " " << text << "\n";
  if (!out.flush()) throw std::runtime_error("cannot write the counts");
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 5) throw std::runtime_error("usage: FILE FOLDER URL WORKER");
  const std::filesystem::path folder = argv[2];
  const std::string worker = argv[4];
  const auto result = [&](int part) { return folder / absl::StrCat(part); };

  trivet::LocksOptions options;
  options.client.lease.ttl = absl::Seconds(3);  // The wait for a dead worker.
  const auto locks = trivet::Locks::Open(argv[3], options).value();
  // A part that is counted twice has the same result, so it needs no fence.
  const auto work = [&](int part, const trivet::HeldLock& /*held*/) {
    try {
      if (!exists(result(part))) {
        const auto draft = folder / absl::StrCat(".", part, worker);
        Count(argv[1], part, std::ofstream(draft));
        if (worker == "doomed") std::raise(SIGKILL);
        rename(draft, result(part));
      }
      int done = 0;
      for (int i = 0; i < kParts; ++i) done += exists(result(i)) ? 1 : 0;
      std::cerr << absl::StrCat("\r", 100 * done / kParts, "% counted ");
      if (done == kParts) locks->RequestStop();
    } catch (const std::exception& error) {
      std::cerr << absl::StrCat(error.what(), "\n");
      std::_Exit(1);  // Another worker may succeed.
    }
    return absl::OkStatus();  // It is called again after a second.
  };
  trivet::Partitions::Start(locks.get(), folder.filename(), kParts, work)
      .value()
      ->AwaitStop();
} catch (const std::exception& error) {
  std::cerr << absl::StrCat(error.what(), "\n");
  return 1;
}
