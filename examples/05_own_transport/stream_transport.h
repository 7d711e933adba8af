// SPDX-License-Identifier: Apache-2.0
//
// StreamTransport: a host's own Transport, over one connected stream socket.
//
//   frame   u32 size of from | u32 size of to | u32 size of payload    in
//           from | to | payload                                   little-endian
//
// trivet asks little of a transport. It may lose envelopes, so a full queue
// drops them and a broken connection drops them all. It must return from Send
// at once, so a thread of its own does the writing. And it must not alter an
// envelope, which a stream socket sees to.

#ifndef TRIVET_EXAMPLES_OWN_TRANSPORT_STREAM_TRANSPORT_H_
#define TRIVET_EXAMPLES_OWN_TRANSPORT_STREAM_TRANSPORT_H_

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "absl/functional/any_invocable.h"
#include "trivet/host/transport.h"

class StreamTransport final : public trivet::Transport {
 public:
  using Receiver = absl::AnyInvocable<void(trivet::Envelope) const>;

  // Takes over `socket`, a connected stream socket.
  explicit StreamTransport(int socket);
  ~StreamTransport() override;

  // Brings what arrives for a role to its receiver, on the reading thread.
  // Unregister waits for a running receiver. With these two methods, a role
  // from StartOnOwnLog registers itself.
  void Register(const std::string& role, Receiver receiver);
  void Unregister(const std::string& role);

  void Start();

  // Breaks the connection and waits for both threads: from then on no receiver
  // runs, and what is sent is lost.
  void Stop();

  // Waits until the other side has broken the connection.
  void WaitForEnd();

  void Send(trivet::Envelope envelope) override;

 private:
  // What the writer has not written yet; more is dropped.
  static constexpr size_t kQueuedBytesMax = size_t{16} << 20;

  void Write();
  void Read();
  std::optional<trivet::Envelope> ReadEnvelope();

  const int socket_;
  std::thread writer_;
  std::thread reader_;

  std::mutex receivers_mu_;  // Guards `receivers_`, and is held while one runs.
  std::map<std::string, Receiver> receivers_;

  std::mutex mu_;  // Guards the members below.
  std::condition_variable changed_;
  std::deque<std::string> queue_;
  size_t queued_bytes_ = 0;
  bool ended_ = false;
};

#endif  // TRIVET_EXAMPLES_OWN_TRANSPORT_STREAM_TRANSPORT_H_
