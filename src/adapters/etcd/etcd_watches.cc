// SPDX-License-Identifier: Apache-2.0

#include "src/adapters/etcd/etcd_watches.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_calls.h"
#include "src/internal/mutex.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

uint64_t EtcdWatches::Watch(const std::shared_ptr<EtcdConnection>& connection,
                            const std::string& token, const std::string& key,
                            int64_t revision, Deleted done) {
  trivet_etcd::WatchRequest request;
  auto& create = *request.mutable_create_request();
  create.set_key(key);
  create.set_start_revision(revision);
  create.add_filters(trivet_etcd::WatchCreateRequest::NO_PUT);
  create.set_prev_kv(true);

  const MutexLock lock(&mu_);
  if (current_ != nullptr && current_->connection.lock() == connection &&
      current_->token == token) {
    calls_->Send(current_->call, request.SerializeAsString());
  } else {
    current_ = std::make_shared<Stream>();
    current_->connection = connection;
    current_->token = token;
    current_->call = calls_->OpenStream(
        {connection, "/etcdserverpb.Watch/Watch", request.SerializeAsString(),
         token, absl::InfiniteDuration()},
        [this, stream = current_](const std::string* message) {
          return Receive(stream.get(), message);
        });
  }
  ++current_->watches;
  current_->unconfirmed.push_back(++last_handle_);
  entries_.emplace(last_handle_,
                   Entry{current_, key, revision, std::move(done)});
  return last_handle_;
}

void EtcdWatches::Cancel(uint64_t handle) {
  Deleted dropped;  // Destroyed after the mutex is released.
  const MutexLock lock(&mu_);
  const auto entry = entries_.find(handle);
  if (entry == entries_.end()) return;
  const Stream& stream = *entry->second.stream;
  if (stream.watches == 1) calls_->Cancel(stream.call);
  dropped = Remove(handle);
}

// Returns whether the stream stays open.
bool EtcdWatches::Receive(Stream* stream, const std::string* message) {
  trivet_etcd::WatchResponse response;
  if (message == nullptr || !response.ParseFromString(*message)) {
    EndAll(stream, nullptr);
    return false;
  }
  // A waiter treats its predecessor's deletion as its turn, so reporting
  // another key's deletion would give the lock two holders. After one such
  // event no watch id can be trusted, so all watches end.
  if (IsForOtherWatch(*stream, response)) {
    const trivet_etcd::WatchEvent empty;
    EndAll(stream, &empty);
    return false;
  }
  Deleted done;
  bool in_use = true;
  {
    const MutexLock lock(&mu_);
    const int64_t id = response.watch_id();
    if (response.created() && !stream->unconfirmed.empty()) {
      response.clear_events();  // IsForOtherWatch could not check them.
      const auto entry = entries_.find(stream->unconfirmed.front());
      stream->unconfirmed.pop_front();
      if (entry == entries_.end()) {
        if (!response.canceled()) CancelAtServer(*stream, id);
      } else if (response.canceled()) {
        done = Remove(entry->first);
      } else {
        entry->second.id = id;
        stream->handles[id] = entry->first;
      }
    } else if (response.canceled() || response.events_size() > 0) {
      const auto handle = stream->handles.find(id);
      if (handle != stream->handles.end()) done = Remove(handle->second);
    }
    in_use = stream->watches > 0;
  }
  if (response.compact_revision() > 0) response.add_events();
  if (done != nullptr) {
    std::move(done)(response.events_size() > 0 ? &response.events(0) : nullptr);
  }
  return in_use;
}

bool EtcdWatches::IsForOtherWatch(const Stream& stream,
                                  const trivet_etcd::WatchResponse& response) {
  if (response.events_size() == 0) return false;
  const MutexLock lock(&mu_);
  const auto handle = stream.handles.find(response.watch_id());
  if (handle == stream.handles.end()) return false;
  const Entry& entry = entries_.at(handle->second);
  const trivet_etcd::KeyValue& deleted = response.events(0).kv();
  return deleted.key() != entry.key || deleted.mod_revision() < entry.revision;
}

void EtcdWatches::EndAll(const Stream* stream,
                         const trivet_etcd::WatchEvent* event) {
  std::vector<Deleted> ended;
  {
    const MutexLock lock(&mu_);
    for (auto next = entries_.begin(); next != entries_.end();) {
      const auto& [handle, entry] = *next++;
      if (entry.stream.get() == stream) ended.push_back(Remove(handle));
    }
  }
  for (Deleted& done : ended) std::move(done)(event);
}

// The caller closes the stream if this was its last watch.
EtcdWatches::Deleted EtcdWatches::Remove(uint64_t handle) {
  Entry entry = std::move(entries_.extract(handle).mapped());
  Stream& stream = *entry.stream;
  if (--stream.watches == 0 && current_ == entry.stream) current_ = nullptr;
  if (entry.id.has_value()) {
    stream.handles.erase(*entry.id);
    if (stream.watches > 0) CancelAtServer(stream, *entry.id);
  }
  return std::move(entry.done);
}

void EtcdWatches::CancelAtServer(const Stream& stream, int64_t id) {
  trivet_etcd::WatchRequest request;
  request.mutable_cancel_request()->set_watch_id(id);
  calls_->Send(stream.call, request.SerializeAsString());
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet
