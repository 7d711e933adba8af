// SPDX-License-Identifier: Apache-2.0
//
// Gateway: keeps the latest meter reading of each device. It passes the node's
// calls and all requests to the right Shard.

#ifndef TRIVET_EXAMPLES_11_IOT_GATEWAYS_GATEWAY_H_
#define TRIVET_EXAMPLES_11_IOT_GATEWAYS_GATEWAY_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <istream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "shard.h"
#include "trivet/shards.h"

class Gateway final : public trivet::ShardHost {
 public:
  static constexpr trivet::ShardId kShards = 32;
  static constexpr size_t kNameSizeMax =
      32;  // A piece must fit into a request.

  // `disk` is the folder with this gateway's data.
  Gateway(std::string id, const std::string& disk, Call call,
          trivet::Executor* threads)
      : id_(std::move(id)), call_(std::move(call)), threads_(threads) {
    for (trivet::ShardId shard = 0; shard < kShards; ++shard)
      shards_.emplace_back(absl::StrCat(disk, "/", shard), call_);
  }

  void Open(const trivet::ShardStamp& stamp, std::vector<std::string> copies,
            Done done) override {
    Run(std::move(done), [this, stamp, copies] {
      Shard& shard = shards_[stamp.shard];
      shard.copy.Reset(/*drop=*/false);
      return copies[0] != id_ ||
             shard.Lead(stamp, {copies.begin() + 1, copies.end()});
    });
  }
  void SendAhead(const trivet::ShardStamp& stamp, std::string to, bool first,
                 More done) override {
    threads_->Post([this, stamp, to, first, done = std::move(done)]() mutable {
      std::move(done)(shards_[stamp.shard].SendAhead(stamp, to, first));
    });
  }
  void Send(const trivet::ShardStamp& stamp, std::string to,
            Done done) override {
    Run(std::move(done),
        [this, stamp, to] { return shards_[stamp.shard].Send(stamp, to); });
  }
  void Drop(trivet::ShardId shard, Done done) override {
    Run(std::move(done), [this, shard] {
      shards_[shard].copy.Reset(/*drop=*/true);
      return true;
    });
  }
  void Tell(std::string to, uint64_t version) override {
    threads_->Post(
        [this, to, version] { call_(to, absl::StrCat("heard ", version)); });
  }

  std::string Handle(const std::string& request) {
    std::istringstream in(request);
    std::string verb;
    uint64_t number = 0;
    if (!(in >> verb >> number)) return "";
    if (verb == "put" || verb == "get") return Serve(verb, number, in);
    if (trivet::ShardStamp stamp;
        number < kShards && in >> stamp.epoch >> stamp.order) {
      stamp.shard = static_cast<trivet::ShardId>(number);
      return shards_[stamp.shard].Answer(*node, verb, stamp, in);
    }
    if (verb == "health") return node->Health().ToString();
    if (verb == "heard") {
      node->Heard(number);
    } else if (verb == "weight") {
      node->SetWeight(static_cast<uint32_t>(number));
    } else {
      return "";
    }
    return node->HasLeft() ? "left" : "ok";
  }

  Shard& shard(trivet::ShardId id) { return shards_[id]; }

  trivet::ShardNode* node = nullptr;

 private:
  // The node's calls must not block.
  template <typename Work>
  void Run(Done done, Work work) {
    threads_->Post([work = std::move(work), done = std::move(done)]() mutable {
      std::move(done)(work() ? absl::OkStatus() : Shard::Refused());
    });
  }

  // After "", the client refreshes its route and retries.
  std::string Serve(const std::string& verb, uint64_t seen, std::istream& in) {
    std::string device;
    uint64_t reading = 0;
    if (!(in >> device) || (verb == "put" && !(in >> reading))) return "";
    if (device.size() > kNameSizeMax)
      return absl::StrCat("error: a name has at most ", kNameSizeMax, " bytes");
    Shard& shard = shards_[node->ShardOf(device)];
    if (verb == "put")
      return shard.Put(*node, seen, device, reading) ? "ok" : "";
    const auto found =
        shard.copy.Get(device, [&] { return node->Read(device, seen).ok(); });
    return found.has_value() ? absl::StrCat(*found) : "";
  }

  const std::string id_;
  const Call call_;
  trivet::Executor* const threads_;
  std::deque<Shard> shards_;
};

#endif  // TRIVET_EXAMPLES_11_IOT_GATEWAYS_GATEWAY_H_
