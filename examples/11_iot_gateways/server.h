// SPDX-License-Identifier: Apache-2.0
//
// RunGateway: one process of the service, from its start to a planned stop.

#ifndef TRIVET_EXAMPLES_11_IOT_GATEWAYS_SERVER_H_
#define TRIVET_EXAMPLES_11_IOT_GATEWAYS_SERVER_H_

#include <unistd.h>

#include <csignal>
#include <ctime>
#include <filesystem>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "cluster.h"
#include "gateway.h"
#include "row.h"
#include "rpc.h"
#include "trivet/shards.h"

// For the demo.
inline void ShortenTimes(const std::string& url,
                         trivet::ShardOptions* options) {
  // A renewal must take less than a third of the ttl, and a busy server or a
  // large table needs more time than a small file.
  const bool is_quick =
      absl::StartsWith(url, "sqlite:") && options->shards <= 32;
  options->ttl = absl::Seconds(is_quick ? 1 : 4);
  options->poll = options->ttl / 10;
  options->avoid_for = absl::Seconds(1);
  options->give_up_after = absl::Milliseconds(100);
  options->steady = absl::Milliseconds(options->shards <= 32 ? 100 : 3000);
  options->rebuild_after = absl::Seconds(3);
}

inline bool ArrivesWithin(const sigset_t& signals, absl::Duration time) {
  const timespec timeout = absl::ToTimespec(time);
  return sigtimedwait(&signals, nullptr, &timeout) > 0;
}

// Runs the application's maintenance until one of `signals` arrives.
inline void MaintainUntil(const sigset_t& signals, Gateway& gateway,
                          const Maintenance& maintain) {
  bool is_stopping = false;
  const auto stops_within = [&](absl::Duration pause) {
    is_stopping = is_stopping || ArrivesWithin(signals, pause);
    return is_stopping;
  };
  const Scan scan = [&](const Visit& visit) {
    gateway.ScanRows([&](const Row& row) {
      if (!stops_within(absl::ZeroDuration())) visit(row);
    });
  };
  for (absl::Duration pause; !stops_within(pause);) pause = maintain(scan);
}

// `disk` is the folder for this gateway's data. Returns the exit status.
inline int RunGateway(const Cluster& cluster, const trivet::RingNode& self,
                      const std::string& disk, const Application& serve,
                      const Maintenance& maintain) {
  const std::string peer_address = cluster.PeerAddress(self.id);
  // Before any thread starts, so that only this one takes the signals.
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGINT);
  sigaddset(&stop, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);

  // A node that has stopped for good needs a new process.
  const auto on_event = [](const trivet::LogEvent& event) {
    trivet::ProcessLog()->Write(event);  // Problems go to stderr.
    if (event.part == "shards" && event.name == "stopped")
      kill(getpid(), SIGTERM);
  };
  const trivet::EventLog events(on_event, trivet::LogEvent::Level::kDebug);

  std::filesystem::create_directory(disk);
  const auto mark =
      trivet::FileVersionedStore::OpenOrCreate(disk + "/mark").value();
  // [copies]
  auto options = trivet::ShardOptions::Durable(mark.get(), cluster.copies);
  options.shards = cluster.shards;
  options.spread_over_zones = true;
  // [/copies]
  options.event_log = &events;
  options.table = cluster.table();
  if (cluster.is_demo()) ShortenTimes(cluster.url, &options);

  auto threads = trivet::ThreadExecutor::Create({16}).value();  // May block.
  const auto call = [&](const std::string& to, const std::string& request) {
    return Rpc(cluster.PeerAddress(to), request);
  };
  Gateway gateway(self.id, disk, cluster.shards, call, threads.get());
  // These threads use the gateway, and the node uses them.
  const absl::Cleanup join_threads = [&] { threads.reset(); };
  const auto executor = trivet::ThreadExecutor::Create().value();
  const auto store = trivet::OpenVersionedStore(cluster.url).value();
  const auto locks =
      trivet::OpenLockBackend(cluster.url, executor.get()).value();
  const auto node =
      trivet::ShardNode::Join(executor.get(), store.get(), locks.get(),
                              &gateway, self, options)
          .value();
  gateway.node = node.get();

  // A client's write waits for other gateways. If it shared its threads with
  // their requests, two busy gateways would wait for each other.
  const auto answer_gateway = [&](const std::string& request) {
    return gateway.AnswerGateway(request);
  };
  const auto answer_client = [&](const std::string& request) {
    return gateway.AnswerClient(request, serve);
  };
  const RpcServer for_gateways(peer_address, 16, answer_gateway);
  const RpcServer for_clients(cluster.ClientAddress(self.id), 32,
                              answer_client);
  MaintainUntil(stop, gateway, maintain);
  // [stop]
  node->PrepareStop();
  while (!node->IsReadyToStop()) {
    if (ArrivesWithin(stop, absl::Milliseconds(10))) break;  // A second signal.
  }
  // [/stop]
  // The servers stop first. The node then releases its lease.
  return node->HasStopped() ? 1 : 0;
}

#endif  // TRIVET_EXAMPLES_11_IOT_GATEWAYS_SERVER_H_
