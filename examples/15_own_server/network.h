// SPDX-License-Identifier: Apache-2.0
//
// The server's own network code, on libuv. It knows nothing of trivet. It has
// no authentication, so it uses only 127.0.0.1.

#ifndef OWN_SERVER_NETWORK_H_
#define OWN_SERVER_NETWORK_H_

#include <netinet/in.h>
#include <sys/socket.h>
#include <uv.h>

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"

// A TCP connection that carries lines. It owns itself until it is closed.
class Connection {
 public:
  using Ptr = std::shared_ptr<Connection>;
  using OnLine = std::function<void(const Ptr&, const std::string&)>;

  static void Accept(uv_stream_t* listener, OnLine on_line) {
    const Ptr self = Create(std::move(on_line));
    self->Start(uv_accept(listener, self->stream()));
  }

  static Ptr Dial(int port) {
    Ptr self = Create([](const Ptr&, const std::string&) {});
    sockaddr_in address{};
    uv_ip4_addr("127.0.0.1", port, &address);
    const int error = uv_tcp_connect(&self->connect_, &self->tcp_,
                                     reinterpret_cast<sockaddr*>(&address),
                                     [](uv_connect_t* request, int status) {
                                       Of(request->handle).Start(status);
                                     });
    if (error != 0) self->Close();
    return self;
  }

  bool is_closed() const { return is_closed_; }

  // Never waits. Closes the connection if the other end does not keep up.
  void Write(const std::string& line) {
    if (unsent_.size() > kBufferMax) return Close();
    unsent_.append(line).push_back('\n');
    Flush();
  }

 private:
  static constexpr size_t kBufferMax = 16 << 20;

  static Ptr Create(OnLine on_line) {
    Ptr self = std::make_shared<Connection>();
    self->self_ = self;
    self->on_line_ = std::move(on_line);
    uv_tcp_init(uv_default_loop(), &self->tcp_);
    self->tcp_.data = self.get();
    return self;
  }

  template <typename Handle>
  static Connection& Of(Handle* handle) {
    return *static_cast<Connection*>(handle->data);
  }
  uv_stream_t* stream() { return reinterpret_cast<uv_stream_t*>(&tcp_); }

  void Start(int error) {
    if (error != 0) return Close();
    uv_tcp_nodelay(&tcp_, 1);
    uv_read_start(
        stream(),
        [](uv_handle_t*, size_t, uv_buf_t* buffer) {
          static char bytes[65536];
          *buffer = uv_buf_init(bytes, sizeof(bytes));
        },
        [](uv_stream_t* from, ssize_t size, const uv_buf_t* buffer) {
          if (size < 0) return Of(from).Close();
          Of(from).Read(buffer->base, static_cast<size_t>(size));
        });
    is_busy_ = false;
    Flush();
  }

  void Read(const char* bytes, size_t size) {
    unread_.append(bytes, size);
    size_t start = 0;
    for (size_t end = 0; (end = unread_.find('\n', start)) != std::string::npos;
         start = end + 1)
      on_line_(self_, unread_.substr(start, end - start));
    unread_.erase(0, start);
    if (unread_.size() > kBufferMax) Close();
  }

  void Flush() {
    if (is_busy_ || is_closed_ || unsent_.empty()) return;
    is_busy_ = true;
    sending_ = std::exchange(unsent_, {});
    const uv_buf_t buffer =
        uv_buf_init(sending_.data(), static_cast<unsigned>(sending_.size()));
    const int error = uv_write(&write_, stream(), &buffer, 1,
                               [](uv_write_t* request, int status) {
                                 Connection& self = Of(request->handle);
                                 self.is_busy_ = false;
                                 status == 0 ? self.Flush() : self.Close();
                               });
    if (error != 0) Close();
  }

  void Close() {
    if (std::exchange(is_closed_, true)) return;
    uv_close(reinterpret_cast<uv_handle_t*>(&tcp_),
             [](uv_handle_t* handle) { Of(handle).self_.reset(); });
  }

  Ptr self_;
  OnLine on_line_;
  uv_tcp_t tcp_{};
  uv_connect_t connect_{};
  uv_write_t write_{};
  bool is_busy_ = true;  // Connecting or writing.
  bool is_closed_ = false;
  std::string unread_;
  std::string unsent_;
  std::string sending_;
};

class Listener {
 public:
  // Returns 0, or an error of libuv.
  int Listen(int port, Connection::OnLine on_line) {
    on_line_ = std::move(on_line);
    uv_tcp_init(uv_default_loop(), &tcp_);
    tcp_.data = this;
    sockaddr_in address{};
    uv_ip4_addr("127.0.0.1", port, &address);
    const int error =
        uv_tcp_bind(&tcp_, reinterpret_cast<sockaddr*>(&address), 0);
    if (error != 0) return error;
    return uv_listen(reinterpret_cast<uv_stream_t*>(&tcp_), 512,
                     [](uv_stream_t* self, int status) {
                       if (status != 0) return;
                       Connection::Accept(
                           self, static_cast<Listener*>(self->data)->on_line_);
                     });
  }

 private:
  uv_tcp_t tcp_{};
  Connection::OnLine on_line_;
};

// Messages between the nodes, each as a line of base64. A message to a node
// that is down is lost.
class Peers {
 public:
  int Listen(const std::string& self) {
    return listener_.Listen(ports.at(self), [this](const Connection::Ptr&,
                                                   const std::string& line) {
      std::string bytes;
      if (absl::Base64Unescape(line, &bytes)) on_message(bytes);
    });
  }

  void Send(const std::string& node, const std::string& bytes) {
    if (ports.count(node) == 0) return;
    Connection::Ptr& link = links_[node];
    if (link == nullptr || link->is_closed())
      link = Connection::Dial(ports[node]);
    link->Write(absl::Base64Escape(bytes));
  }

  std::map<std::string, int> ports;
  std::function<void(const std::string& bytes)> on_message;

 private:
  Listener listener_;
  std::map<std::string, Connection::Ptr> links_;
};

#endif  // OWN_SERVER_NETWORK_H_
