// SPDX-License-Identifier: Apache-2.0
//
// Gateway: keeps the latest meter reading of each device, in one file per
// shard. The files survive kill -9. To survive a power loss, they would need
// fsync.

#ifndef TRIVET_EXAMPLES_11_IOT_GATEWAYS_GATEWAY_H_
#define TRIVET_EXAMPLES_11_IOT_GATEWAYS_GATEWAY_H_

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <istream>
#include <map>
#include <mutex>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc.h"
#include "trivet/host/executor.h"
#include "trivet/shards/shard_host.h"
#include "trivet/shards/shard_node.h"

class Gateway final : public trivet::ShardHost {
 public:
  static constexpr trivet::ShardId kShards = 32;

  // `folder` has the sockets of all gateways, and `disk` this one's data.
  Gateway(std::string folder, std::string disk, trivet::Executor* threads)
      : folder_(std::move(folder)), disk_(std::move(disk)), threads_(threads) {}

  void Open(const trivet::ShardStamp&, std::vector<std::string>,
            Done done) override {
    std::move(done)(absl::OkStatus());
  }
  void Send(const trivet::ShardStamp& stamp, std::string to,
            Done done) override {
    threads_->Post([this, stamp, to, done = std::move(done)]() mutable {
      const bool copied = Copy(stamp, to, Load(stamp.shard));
      std::move(done)(copied ? absl::OkStatus()
                             : absl::UnavailableError("refused or timed out"));
    });
  }
  void Drop(trivet::ShardId shard, Done done) override {
    threads_->Post([this, shard, done = std::move(done)]() mutable {
      const std::scoped_lock lock(mutexes_[shard]);
      std::remove(FileOf(shard).c_str());
      std::move(done)(absl::OkStatus());
    });
  }
  void Tell(std::string to, uint64_t version) override {
    threads_->Post([this, to, version] {
      Rpc(folder_ + to, absl::StrCat("heard ", version));
    });
  }

  std::string Handle(const std::string& request) {
    std::istringstream in(request);
    std::string verb;
    uint64_t number = 0;
    if (!(in >> verb >> number)) return "";
    if (verb == "put" || verb == "get") return Serve(verb, number, in);
    if (verb == "copy" && number < kShards)
      return Install({static_cast<trivet::ShardId>(number)}, in);
    if (verb == "health") return node->Health().ToString();
    if (verb == "heard") node->Heard(number);
    if (verb == "weight") node->SetWeight(static_cast<uint32_t>(number));
    return node->HasLeft() ? "left" : "ok";
  }

  trivet::ShardNode* node = nullptr;

 private:
  using Readings = std::map<std::string, uint64_t>;

  std::string Serve(const std::string& verb, uint64_t seen, std::istream& in) {
    std::string device;
    uint64_t reading = 0;
    if (!(in >> device) || (verb == "put" && !(in >> reading))) return "";
    const trivet::ShardId shard = node->ShardOf(device);
    const std::scoped_lock lock(mutexes_[shard]);
    if (verb == "get")
      return node->Read(device, seen).ok() ? absl::StrCat(Load(shard)[device])
                                           : "";
    const auto pass = node->Write(device, seen);
    if (!pass.ok()) return "";  // The client refreshes its route and retries.
    Readings readings = Load(shard);
    readings[device] = std::max(readings[device], reading);
    for (const std::string& other : pass->others()) {
      if (!Copy(pass->NextStamp(), other, readings)) return "";
    }
    return Save(shard, readings);
  }

  bool Copy(const trivet::ShardStamp& stamp, const std::string& to,
            const Readings& readings) const {
    return Rpc(folder_ + to,
               absl::StrCat("copy ", stamp.shard, " ", stamp.epoch, " ",
                            stamp.order, " ", Format(readings))) == "ok";
  }
  std::string Install(trivet::ShardStamp stamp, std::istream& in) {
    in >> stamp.epoch >> stamp.order;
    const std::scoped_lock lock(mutexes_[stamp.shard]);
    const auto pass = node->Admit(stamp);
    return pass.ok() ? Save(stamp.shard, Parse(in)) : "";
  }

  static std::string Format(const Readings& readings) {
    return absl::StrJoin(readings, "\n", absl::PairFormatter(" "));
  }
  static Readings Parse(std::istream& in) {
    Readings readings;
    for (std::string device; in >> device;) in >> readings[device];
    return readings;
  }
  std::string FileOf(trivet::ShardId shard) const {
    return absl::StrCat(disk_, "/", shard);
  }
  // A read error ends the gateway. Going on would overwrite the good copy.
  Readings Load(trivet::ShardId shard) const {
    std::ifstream file(FileOf(shard));
    if (!file && errno == ENOENT) return {};
    Readings readings = Parse(file);
    if (file.eof()) return readings;
    std::cerr << "cannot read " << FileOf(shard) << "\n";
    std::_Exit(1);
  }
  // So does a write error. Otherwise the gateway would block its shards.
  std::string Save(trivet::ShardId shard, const Readings& readings) const {
    const std::string draft = FileOf(shard) + ".new";
    if ((std::ofstream(draft) << Format(readings)).flush() &&
        std::rename(draft.c_str(), FileOf(shard).c_str()) == 0)
      return "ok";
    std::cerr << "cannot write " << FileOf(shard) << "\n";
    std::_Exit(1);
  }

  const std::string folder_;
  const std::string disk_;
  trivet::Executor* const threads_;
  std::array<std::mutex, kShards> mutexes_;
};

#endif  // TRIVET_EXAMPLES_11_IOT_GATEWAYS_GATEWAY_H_
