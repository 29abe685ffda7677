// DoorStream: a client's connection as Asio and Beast have streams, with TLS from when it is begun.
#pragma once

#include <boost/asio/buffer.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/beast/core/buffers_prefix.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/ssl/ssl_stream.hpp>
#include <memory>
#include <optional>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"

namespace sextant::frontend {

class DoorStream {
 public:
  using executor_type = boost::beast::tcp_stream::executor_type;
  using Done = absl::AnyInvocable<void(boost::beast::error_code)>;
  using Transferred = absl::AnyInvocable<void(boost::beast::error_code, size_t)>;

  explicit DoorStream(boost::asio::ip::tcp::socket socket) : tcp_(std::move(socket)) {}

  executor_type get_executor() { return tcp_.get_executor(); }
  // For its address, options and timeouts.
  boost::beast::tcp_stream& tcp() { return tcp_; }
  bool has_tls() const { return tls_.has_value(); }

  // What follows is encrypted, if the handshake succeeds.
  void BeginTls(std::shared_ptr<boost::asio::ssl::context> context, Done done);
  // Says that nothing more comes, and waits until the client has said so, too.
  void EndTls(Done done);

  // Handlers run on the stream's executor. Their types and those of the buffers end here: for each
  // pair of them the compiler would make all of Beast's and TLS's code anew.
  template <typename Buffers>
  void async_read_some(const Buffers& buffers, Transferred done) {
    ReadSome(boost::beast::buffers_front(buffers), std::move(done));
  }
  template <typename Buffers>
  void async_write_some(const Buffers& buffers, Transferred done) {
    WriteSome(Parts(boost::asio::buffer_sequence_begin(buffers),
                    boost::asio::buffer_sequence_end(buffers)),
              std::move(done));
  }

 private:
  using Parts = absl::InlinedVector<boost::asio::const_buffer, 12>;

  void ReadSome(boost::asio::mutable_buffer buffer, Transferred done);
  void WriteSome(const Parts& parts, Transferred done);

  boost::beast::tcp_stream tcp_;
  std::shared_ptr<boost::asio::ssl::context> context_;
  std::optional<boost::beast::ssl_stream<boost::beast::tcp_stream&>> tls_;
};

}  // namespace sextant::frontend
