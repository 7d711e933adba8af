// SPDX-License-Identifier: Apache-2.0

#include "tests/overload/crowd.h"

#include <algorithm>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "tests/overload/service.h"
#include "trivet/testing/simulation.h"

namespace trivet {
namespace overload {
namespace {

// Clients pause between their calls, because a read may take no simulated time,
// and so may an error.
constexpr absl::Duration kPause = absl::Milliseconds(1);
constexpr absl::Duration kRepeatIntervalMin = absl::Milliseconds(100);

constexpr absl::Duration kArrivalTime = absl::Milliseconds(100);

}  // namespace

Crowd::Crowd(testing::Simulation* sim, Service* service, Options options)
    : sim_(sim),
      service_(service),
      options_(options),
      executor_(sim->AddHost(options.are_bystanders ? "bystanders" : "clients")
                    .executor()) {}

void Crowd::Resize(int size) {
  for (int client = size_; client < size; ++client)
    Schedule(client, NewKey(), kArrivalTime * client / size);
  size_ = size;
}

bool Crowd::HasShrunk() const {
  return open_calls_.lower_bound(size_) == open_calls_.end();
}

double Crowd::Goodput(absl::Duration end, absl::Duration span) const {
  const auto after = [this](absl::Duration time) {
    return std::upper_bound(successes_.begin(), successes_.end(), time);
  };
  return static_cast<double>(after(end) - after(end - span)) /
         absl::ToDoubleSeconds(span);
}

absl::Duration Crowd::LongestCall() const {
  absl::Duration longest = longest_call_;
  for (const auto& [client, began] : open_calls_)
    longest = std::max(longest, sim_->Elapsed() - began);
  return longest;
}

std::string Crowd::NewKey() {
  return absl::StrCat("key", options_.first_client, ".", ++keys_);
}

void Crowd::Schedule(int client, const std::string& key, absl::Duration delay) {
  executor_->PostAt(executor_->Now() + delay, [this, client, key] {
    if (client < size_) Start(client, key);
  });
}

void Crowd::Start(int client, const std::string& key) {
  const absl::Duration began = open_calls_[client] = sim_->Elapsed();
  const auto is_ok = std::make_shared<bool>();
  Call call;
  call.client = options_.first_client + client;
  call.is_bystander = options_.are_bystanders;
  call.key = key;
  call.timeout = options_.timeout;
  call.answered = [this, client, began, is_ok](const absl::Status& status) {
    *is_ok = status.ok();
    open_calls_.erase(client);
    longest_call_ = std::max(longest_call_, sim_->Elapsed() - began);
    Count(client, status);
  };
  call.finished = [this, client, key, began, is_ok] {
    if (*is_ok) return Schedule(client, NewKey(), kPause);
    Schedule(client, key,
             std::max(kPause, began + kRepeatIntervalMin - sim_->Elapsed()));
  };
  service_->Start(call);
}

void Crowd::Count(int client, const absl::Status& status) {
  if (status.ok()) {
    if (client < size_) successes_.push_back(sim_->Elapsed());
    return;
  }
  ++failures_;
  const bool is_power_of_two = (failures_ & (failures_ - 1)) == 0;
  if (options_.prints_errors && is_power_of_two && !absl::IsCancelled(status))
    absl::PrintF("  error %d: %s\n", failures_, status.ToString());
}

}  // namespace overload
}  // namespace trivet
