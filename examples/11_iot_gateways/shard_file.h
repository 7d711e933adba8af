// SPDX-License-Identifier: Apache-2.0
//
// ShardFile: one shard's readings, in memory and in a file to which changes are
// appended. It survives kill -9. To survive a power loss, it would need fsync.
// Replace this by your own storage.

#ifndef TRIVET_EXAMPLES_11_IOT_GATEWAYS_SHARD_FILE_H_
#define TRIVET_EXAMPLES_11_IOT_GATEWAYS_SHARD_FILE_H_

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <istream>
#include <map>
#include <ostream>
#include <sstream>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"

using Readings = std::map<std::string, uint64_t>;  // By device.

// [write]
// A shard's writes are numbered from 1. A write that never reached its leader's
// disk leaves its number to another, which the later epoch tells apart.
struct Write {
  uint64_t epoch = 0;
  uint64_t number = 0;
  std::string device = "-";
  uint64_t reading = 0;
};
// [/write]

inline bool operator<(const Write& a, const Write& b) {
  return std::tie(a.epoch, a.number) < std::tie(b.epoch, b.number);
}
inline bool operator==(const Write& a, const Write& b) {
  return !(a < b) && !(b < a);
}
inline std::string Format(const Write& write) {
  return absl::StrCat(write.epoch, " ", write.number, " ", write.device, " ",
                      write.reading, "\n");
}
inline std::istream& operator>>(std::istream& in, Write& write) {
  return in >> write.epoch >> write.number >> write.device >> write.reading;
}

// Any error ends the gateway. After a read error it would overwrite the good
// copies, and after a write error it would block its shards.
class ShardFile {
 public:
  explicit ShardFile(std::string path) : path_(std::move(path)) {
    std::ifstream file(path_);
    if (!file && errno == ENOENT) return;
    std::string line;
    for (Write write; std::getline(file, line) && !file.eof(); Note(write)) {
      if (!(std::istringstream(line) >> write)) Fail("read");
    }
    if (!file.eof()) Fail("read");
    if (!line.empty()) Rewrite();  // A crash has cut the last line short.
  }

  const Readings& readings() const { return readings_; }
  const Write& last() const { return last_; }

  void Apply(const Write& write) {
    Note(write);
    Append(path_, Format(write));
    if (lines_ > 2 * readings_.size() + 1000) Rewrite();
  }
  void Add(const Readings& readings) {
    for (const auto& [device, reading] : readings)
      Note({0, 0, device, reading});
    Append(path_, Lines(readings));
  }

  // Takes the place of `draft`, in one step.
  void ReplaceBy(ShardFile* draft) {
    if (std::rename(draft->path_.c_str(), path_.c_str()) != 0) Fail("write");
    readings_.swap(draft->readings_);
    last_ = draft->last_;
    lines_ = draft->lines_;
  }

  // Returns the readings, which take a while to free.
  Readings Delete() {
    if (std::remove(path_.c_str()) != 0 && errno != ENOENT) Fail("delete");
    last_ = {};
    lines_ = 0;
    return std::exchange(readings_, {});
  }

 private:
  // A line with the number 0 is a reading, and any other also the last write.
  static std::string Lines(const Readings& readings) {
    std::string lines;
    for (const auto& [device, reading] : readings)
      lines += Format({0, 0, device, reading});
    return lines;
  }
  void Note(const Write& write) {
    readings_[write.device] = write.reading;
    if (write.number > 0) last_ = write;
    ++lines_;
  }
  void Append(const std::string& path, const std::string& lines) const {
    if (!(std::ofstream(path, std::ios::app) << lines).flush()) Fail("write");
  }
  void Rewrite() {
    const std::string next = path_ + ".new";
    std::remove(next.c_str());
    Append(next, Lines(readings_) + (last_.number > 0 ? Format(last_) : ""));
    if (std::rename(next.c_str(), path_.c_str()) != 0) Fail("write");
    lines_ = readings_.size();
  }
  [[noreturn]] void Fail(const char* verb) const {
    std::cerr << "cannot " << verb << " " << path_ << "\n";
    std::_Exit(1);
  }

  const std::string path_;
  Readings readings_;
  Write last_;
  size_t lines_ = 0;
};

#endif  // TRIVET_EXAMPLES_11_IOT_GATEWAYS_SHARD_FILE_H_
