// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/server/server.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "src/internal/reservation.h"
#include "src/internal/status.h"
#include "src/parts/embed/attachment.h"
#include "src/parts/embed/journal/fields.h"
#include "src/parts/embed/network/frame.h"
#include "src/parts/replicas/messages.h"
#include "src/parts/server/loop_thread.h"
#include "src/parts/server/server_link.h"
#include "trivet/host/event_log.h"
#include "trivet/host/transport.h"
#include "trivet/host/versioned_store.h"
#include "trivet/lock/lock_backend.h"
#include "trivet/parts/cluster/cluster.h"
#include "trivet/parts/embed/host.h"
#include "trivet/parts/embed/key_value_store.h"
#include "trivet/parts/embed/polled_executor.h"
#include "trivet/parts/node/node.h"
#include "trivet/parts/replicas/replicated_rows.h"
#include "trivet/txn/coordinator_machine.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace {

using internal::ServerLink;

// See ReplicatedOptions::send.
constexpr size_t kReplicaMessageBytesMax = size_t{2} << 20;

// Returns the size of the largest frame, which is a message between the nodes
// of a Cluster. Such a frame has the largest payload of a transaction, two
// names and a few numbers. The pages of rows that are sent during rebalancing
// are smaller.
size_t FrameBytesMax(const embed::HostOptions& options) {
  const size_t usual_work = CoordinatorOptions().max_work_bytes;
  const size_t work = std::max({usual_work, options.coordinator.max_work_bytes,
                                options.participant.max_work_bytes});
  return Envelope::kPayloadBytesMax + (work - usual_work) +
         2 * Envelope::kNameBytesMax;
}

// These two functions read only the start of a message. Deliver checks the
// whole message later.
std::string SenderOfFrame(std::string_view bytes) {
  embed::Frame frame;
  embed::FieldReader{bytes}(frame.kind, frame.stamp, frame.from);
  return frame.from;
}

std::string SenderOfBundle(std::string_view bytes) {
  embed::replicas::Bundle bundle;
  embed::FieldReader{bytes}(bundle.from);
  return bundle.from;
}

absl::Status CheckUnset(bool is_set, const char* option, const char* open) {
  if (!is_set) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(option, " is set; leave it null, or call ", open,
                   " to use your own loop and network"));
}

// All that a Cluster or ReplicatedRows needs in order to run on a Node.
class ServerParts final : public internal::Attachment {
 public:
  ServerParts(const Node& node, const std::string& name, const EventLog* log)
      : kept_{ServerLink::KeepAlive(node)},
        link_(std::make_shared<ServerLink>(node, name, &loop_, log)) {}

  // Destroys the parts in reverse order, because a later part may use an
  // earlier part. For example, a LockBackend uses the executor.
  ~ServerParts() override {
    name_.Release();
    while (!kept_.empty()) kept_.pop_back();
  }

  // The link is closed first, because ServerLink::Watch reads `loop_`.
  void Detach() override {
    link_->Close();
    loop_.Stop();
  }

  // Reserves `name`, and checks that messages of `bytes_max` bytes can be sent.
  absl::Status TakeName(const Node& node, const std::string& name,
                        size_t bytes_max) {
    const absl::Status taken = name_.TakeName(
        node.transport(), name, internal::Reservation::NameUser::kNode);
    return taken.ok() ? link_->Check(bytes_max) : taken;
  }

  // Keeps `part` alive for as long as this object lives, and returns `part`.
  template <typename Part>
  Part* Keep(std::shared_ptr<Part> part) {
    Part* const pointer = part.get();
    kept_.push_back(std::move(part));
    return pointer;
  }

  std::function<void()> NewWake() const { return loop_.NewWake(); }

  std::function<void(const std::string&, std::string)> NewSend() const {
    return [link = link_](const std::string& to, std::string bytes) {
      link->Send(to, std::move(bytes));
    };
  }

  // Hands `parts` to `owner`, and starts the loop and the deliveries.
  template <typename Owner>
  static absl::Status Start(std::unique_ptr<ServerParts> parts, Owner* owner,
                            std::function<void()> poll,
                            std::string (*sender_of)(std::string_view)) {
    ServerParts& self = *parts;
    GiveTo(owner, std::move(parts));
    self.link_->Open({sender_of, [owner](std::string_view bytes) {
                        owner->Deliver(bytes);
                      }});
    return self.loop_.Start(std::move(poll));
  }

 private:
  std::vector<std::shared_ptr<void>> kept_;
  internal::Reservation name_;
  internal::LoopThread loop_;
  const std::shared_ptr<ServerLink> link_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<embed::Cluster>> OpenCluster(
    Node& node, std::shared_ptr<embed::KeyValueStore> store,
    embed::ClusterOptions options) {
  embed::HostOptions& host = options.host;
  auto parts =
      std::make_unique<ServerParts>(node, host.name, host.storage.event_log);
  absl::Status status =
      CheckUnset(host.send != nullptr, "host.send", "Cluster::Open");
  status.Update(CheckUnset(host.wake != nullptr, "host.wake", "Cluster::Open"));
  status.Update(host.coordinator.Validate());
  status.Update(host.participant.Validate());
  status.Update(parts->TakeName(node, host.name, FrameBytesMax(host)));
  if (!status.ok()) return internal::WithContext("OpenCluster", status);

  host.send = parts->NewSend();
  host.wake = parts->NewWake();
  auto opened =
      embed::Cluster::Open(parts->Keep(std::move(store)), std::move(options));
  if (!opened.ok()) return opened;
  embed::Cluster* const cluster = opened->get();
  status = ServerParts::Start(
      std::move(parts), cluster, [cluster] { cluster->Poll(); }, SenderOfFrame);
  if (!status.ok()) return internal::WithContext("OpenCluster", status);
  return opened;
}

absl::StatusOr<std::unique_ptr<embed::ReplicatedRows>> OpenReplicatedRows(
    Node& node, std::shared_ptr<VersionedStore> table,
    std::shared_ptr<LockBackend> locks,
    std::shared_ptr<embed::KeyValueStore> store,
    embed::ReplicatedOptions options) {
  auto parts = std::make_unique<ServerParts>(node, options.name,
                                             options.shards.event_log);
  absl::Status status =
      CheckUnset(options.send != nullptr, "send", "ReplicatedRows::Open");
  status.Update(parts->TakeName(node, options.name, kReplicaMessageBytesMax));
  if (!status.ok()) return internal::WithContext("OpenReplicatedRows", status);

  auto created = embed::PolledExecutor::Create(parts->NewWake());
  if (!created.ok()) return created.status();
  auto* const loop = parts->Keep<embed::PolledExecutor>(*std::move(created));
  // `locks` may use `table`, so `locks` is kept later and destroyed earlier.
  embed::KeyValueStore* const own_store = parts->Keep(std::move(store));
  VersionedStore* const own_table = parts->Keep(std::move(table));
  LockBackend* const own_locks = parts->Keep(std::move(locks));
  options.send = parts->NewSend();
  auto opened = embed::ReplicatedRows::Open(loop, own_table, own_locks,
                                            own_store, std::move(options));
  if (!opened.ok()) return opened;
  status = ServerParts::Start(
      std::move(parts), opened->get(), [loop] { loop->Poll(); },
      SenderOfBundle);
  if (!status.ok()) return internal::WithContext("OpenReplicatedRows", status);
  return opened;
}

TRIVET_NAMESPACE_END
}  // namespace trivet
