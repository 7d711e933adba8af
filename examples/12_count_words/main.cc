// SPDX-License-Identifier: Apache-2.0
//
// Workers count the words of a file, part by part. A part belongs to the worker
// that leads its shard, so a dead worker's parts go to the others. See run.sh.

#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <ios>
#include <iostream>
#include <map>
#include <mutex>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "trivet/shards.h"

namespace {

constexpr int kParts = 100;
using Counts = std::map<std::string, uint64_t>;

// The results are in a shared folder, so a worker has nothing to copy or
// delete.
class NoData final : public trivet::ShardHost {
 public:
  void Open(const trivet::ShardStamp&, std::vector<std::string>,
            Done done) override {
    std::move(done)(absl::OkStatus());
    opened_.notify_one();
  }
  void Drop(trivet::ShardId, Done done) override {
    std::move(done)(absl::OkStatus());
  }

  // Times out, because no event says that the other workers have finished.
  void AwaitShard() {
    std::unique_lock lock(mu_);
    opened_.wait_for(lock, std::chrono::milliseconds(100));
  }

 private:
  std::mutex mu_;
  std::condition_variable opened_;
};

std::string ResultOf(const std::string& folder, int part) {
  return absl::StrCat(folder, "/part-", part);
}

std::vector<int> MissingParts(const std::string& folder) {
  std::vector<int> missing;
  for (int part = 0; part < kParts; ++part) {
    if (!std::filesystem::exists(ResultOf(folder, part)))
      missing.push_back(part);
  }
  return missing;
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

void Work(const std::string& path, const std::string& folder,
          const std::string& url, const std::string& id) {
  StartOfText(path);
  const auto executor = trivet::ThreadExecutor::Create().value();
  const auto store = trivet::OpenVersionedStore(url).value();
  const auto locks = trivet::OpenLockBackend(url, executor.get()).value();
  NoData host;
  trivet::ShardOptions options;
  options.table = folder;
  options.event_log = trivet::ProcessLog();  // Problems go to stderr.
  // A worker keeps no data. One that does must set options.local.
  options.create_table = options.begin_anew = true;
  options.shards = 24;
  options.ttl = absl::Seconds(2);
  options.give_up_after = options.steady = options.poll =
      absl::Milliseconds(300);
  const auto node =
      trivet::ShardNode::Join(executor.get(), store.get(), locks.get(), &host,
                              {id, 1, ""}, options)
          .value();

  for (int failures = 0; !MissingParts(folder).empty(); host.AwaitShard()) {
    failures = node->Health().ok() ? 0 : failures + 1;
    if (failures > 200) throw std::runtime_error(node->Health().ToString());
    for (const int part : MissingParts(folder)) {
      const auto pass = node->Write(absl::StrCat(part), 0);
      if (!pass.ok()) continue;
      const std::string draft = absl::StrCat(folder, "/draft-", id);
      std::ofstream out(draft);
      Print(Count(path, part), out);
      if (id == "doomed") std::raise(SIGKILL);
      // A part that is counted twice has the same result, so no fence is
      // needed.
      std::filesystem::rename(draft, ResultOf(folder, part));
      std::cerr << absl::StrCat("\r", kParts - MissingParts(folder).size(),
                                "% counted ");
    }
  }
}

void Merge(const std::string& folder) {
  if (!MissingParts(folder).empty())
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
