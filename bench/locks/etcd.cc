// SPDX-License-Identifier: Apache-2.0

#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/client_callback.h>
#include <grpcpp/support/status.h>

#include <cstdlib>
#include <functional>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "bench/locks/stores.h"
#include "etcd_messages.pb.h"
#include "src/adapters/etcd/etcd_queue.h"
#include "src/internal/notification.h"
#include "tests/servers/etcd_server.h"
#include "tests/support/countdown.h"
#include "trivet/adapters/etcd/etcd_lock_backend.h"
#include "trivet/adapters/etcd/etcd_options.h"

namespace trivet {
namespace bench {
namespace {

using internal::EtcdQueue;
using trivet_etcd::Compare;
using trivet_etcd::DeleteRangeRequest;
using trivet_etcd::LeaseGrantRequest;
using trivet_etcd::LeaseGrantResponse;
using trivet_etcd::TxnRequest;
using trivet_etcd::TxnResponse;
using trivet_etcd::WatchRequest;
using trivet_etcd::WatchResponse;

void Must(bool sound, const std::string& why) {
  if (sound) return;
  std::cerr << "cannot measure: etcd: " << why << "\n";
  std::exit(1);
}

template <typename Message>
grpc::ByteBuffer Bytes(const Message& message) {
  const grpc::Slice slice(message.SerializeAsString());
  return {&slice, 1};
}

template <typename Message>
Message Read(const grpc::ByteBuffer& bytes) {
  grpc::Slice slice;
  Message message;
  Must(
      bytes.DumpToSingleSlice(&slice).ok() &&
          message.ParseFromArray(slice.begin(), static_cast<int>(slice.size())),
      "not understood");
  return message;
}

class Grpc {
 public:
  explicit Grpc(int port)
      : stub_(grpc::CreateChannel("127.0.0.1:" + std::to_string(port),
                                  grpc::InsecureChannelCredentials())) {
    LeaseGrantRequest request;
    request.set_ttl(3600);
    internal::Notification granted;
    Ask("/etcdserverpb.Lease/LeaseGrant", request,
        [&](const grpc::ByteBuffer& bytes) {
          lease_ = Read<LeaseGrantResponse>(bytes).id();
          granted.Notify();
        });
    granted.WaitForNotification();
  }

  using Then = std::function<void()>;

  // As the adapter does: the first in a line, and out of it.
  void Acquire(const std::string& lock, Then then) {
    const EtcdQueue line({"raw/"}, lock);
    Ask(kTxn,
        internal::JoinEtcdQueue(line, line.begin + "me", "bench", lease_, {}),
        Succeeded(std::move(then)));
  }
  void Release(const std::string& lock, Then then) {
    Ask(kTxn, internal::LeaveEtcdQueue(PlaceOf(lock)),
        Succeeded(std::move(then)));
  }
  static std::string PlaceOf(const std::string& lock) {
    return EtcdQueue({"raw/"}, lock).begin + "me";
  }

  // As one would do it without a line: nobody can wait.
  void Create(const std::string& lock, Then then) {
    TxnRequest txn;
    Compare* const is_free = txn.add_compare();
    is_free->set_target(Compare::CREATE);
    is_free->set_key(lock);
    is_free->set_create_revision(0);
    auto* const put = txn.add_success()->mutable_put();
    put->set_key(lock);
    put->set_value("bench");
    put->set_lease(lease_);
    Ask(kTxn, txn, Succeeded(std::move(then)));
  }
  void Delete(const std::string& lock, Then then) {
    DeleteRangeRequest request;
    request.set_key(lock);
    Ask("/etcdserverpb.KV/DeleteRange", request,
        [then = std::move(then)](const grpc::ByteBuffer&) { then(); });
  }

  // Calls `then` when `key` is changed; `watching` when that is sure.
  class Watch final
      : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
   public:
    Watch(Grpc* by, const std::string& key, Then watching, Then then)
        : watching_(std::move(watching)), then_(std::move(then)) {
      WatchRequest request;
      request.mutable_create_request()->set_key(key);
      request_ = Bytes(request);
      by->stub_.PrepareBidiStreamingCall(&context_, "/etcdserverpb.Watch/Watch",
                                         {}, this);
      StartWrite(&request_);
      StartRead(&answer_);
      StartCall();
    }
    ~Watch() override {
      context_.TryCancel();
      over_.WaitForNotification();
    }
    void OnReadDone(bool ok) override {
      if (!ok) return;
      const auto answer = Read<WatchResponse>(answer_);
      if (answer.created()) watching_();
      if (answer.events_size() > 0) then_();
      StartRead(&answer_);
    }
    void OnDone(const grpc::Status&) override { over_.Notify(); }

   private:
    const Then watching_;
    const Then then_;
    grpc::ClientContext context_;
    grpc::ByteBuffer request_;
    grpc::ByteBuffer answer_;
    internal::Notification over_;
  };

 private:
  static constexpr char kTxn[] = "/etcdserverpb.KV/Txn";

  static std::function<void(const grpc::ByteBuffer&)> Succeeded(Then then) {
    return [then = std::move(then)](const grpc::ByteBuffer& bytes) {
      Must(Read<TxnResponse>(bytes).succeeded(), "a free lock is taken");
      then();
    };
  }

  template <typename Request, typename Then>
  void Ask(const char* method, const Request& request, Then then) {
    struct Call {
      grpc::ClientContext context;
      grpc::ByteBuffer request;
      grpc::ByteBuffer answer;
    };
    const auto call = std::make_shared<Call>();
    call->request = Bytes(request);
    stub_.UnaryCall(&call->context, method, {}, &call->request, &call->answer,
                    [call, then = std::move(then)](const grpc::Status& status) {
                      Must(status.ok(), status.error_message());
                      then(call->answer);
                    });
  }

  grpc::GenericStub stub_;
  int64_t lease_ = 0;
};

using Step = void (Grpc::*)(const std::string& lock, Grpc::Then then);

// Takes a lock and gives it back, so many times.
void TakeTurns(Grpc* raw, Step take, Step give, const std::string& lock,
               int times, Countdown* ended) {
  if (times == 0) {
    ended->DecrementCount();
    return;
  }
  (raw->*take)(lock, [=] {
    (raw->*give)(lock,
                 [=] { TakeTurns(raw, take, give, lock, times - 1, ended); });
  });
}

absl::Duration RawHandOver(Grpc* holder, Grpc* waiter) {
  const std::string lock = "raw";
  internal::Notification held;
  internal::Notification watching;
  internal::Notification had;
  internal::Notification left;
  holder->Acquire(lock, [&] { held.Notify(); });
  held.WaitForNotification();
  bool first = true;  // Its own acquisition is an event too.
  const Grpc::Watch watch(
      waiter, Grpc::PlaceOf(lock), [&] { watching.Notify(); },
      [&] {
        if (std::exchange(first, false)) {
          waiter->Acquire(lock, [&] { had.Notify(); });
        }
      });
  watching.WaitForNotification();
  Settle();
  const absl::Duration taken = TimeOf([&] {
    holder->Release(lock, [] {});
    had.WaitForNotification();
  });
  waiter->Release(lock, [&] { left.Notify(); });
  left.WaitForNotification();
  return taken;
}

struct Etcd {
  EtcdServer server;
  std::unique_ptr<LockBackend> backend;
  std::unique_ptr<LockBackend> other;
  std::unique_ptr<Grpc> raw;
  std::unique_ptr<Grpc> raw_other;
};

}  // namespace

std::vector<Contest> EtcdContests() {
  const auto etcd = std::make_shared<Etcd>();
  const int port = etcd->server.ports()[0];
  EtcdOptions options;
  options.endpoints = {"127.0.0.1:" + std::to_string(port)};
  etcd->backend = *EtcdLockBackend::Open(options);
  etcd->other = *EtcdLockBackend::Open(options);
  etcd->raw = std::make_unique<Grpc>(port);
  etcd->raw_other = std::make_unique<Grpc>(port);
  const Contest::Side ours = AcquireAndRelease(etcd->backend.get());
  const auto theirs = [etcd](Step take, Step give) -> Contest::Side {
    return [=](int in_flight, int times) {
      return TimeOf([&] {
        Countdown ended(in_flight);
        for (int i = 0; i < in_flight; ++i) {
          TakeTurns(etcd->raw.get(), take, give, LockName(i), times / in_flight,
                    &ended);
        }
        ended.Wait();
      });
    };
  };
  const Contest::Side same = theirs(&Grpc::Acquire, &Grpc::Release);
  const Contest::Side plain = theirs(&Grpc::Create, &Grpc::Delete);
  const Contest::Side hand_over = [etcd](int, int times) {
    absl::Duration taken;
    for (int i = 0; i < times; ++i) {
      taken += RawHandOver(etcd->raw.get(), etcd->raw_other.get());
    }
    return taken;
  };
  return {{"etcd", "gRPC, the same transactions", ours, same, 1},
          {"etcd", "gRPC, the same transactions", ours, same, 32},
          {"etcd", "gRPC, a key made and deleted: no line", ours, plain, 1},
          {"etcd", "gRPC, a key made and deleted: no line", ours, plain, 32},
          {"etcd, hand-over", "gRPC, the same and a watch",
           HandOver(etcd->backend.get(), etcd->other.get()), hand_over, 1}};
}

}  // namespace bench
}  // namespace trivet
