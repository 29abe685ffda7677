// See door_stream.h.
#include "frontend/tls/door_stream.h"

namespace sextant::frontend {

void DoorStream::BeginTls(std::shared_ptr<boost::asio::ssl::context> context, Done done) {
  context_ = std::move(context);
  tls_.emplace(tcp_, *context_);
  tls_->async_handshake(boost::asio::ssl::stream_base::server, std::move(done));
}

void DoorStream::EndTls(Done done) { tls_->async_shutdown(std::move(done)); }

void DoorStream::ReadSome(boost::asio::mutable_buffer buffer, Transferred done) {
  if (tls_.has_value()) return tls_->async_read_some(buffer, std::move(done));
  tcp_.async_read_some(buffer, std::move(done));
}

void DoorStream::WriteSome(const Parts& parts, Transferred done) {
  if (tls_.has_value()) return tls_->async_write_some(parts, std::move(done));
  tcp_.async_write_some(parts, std::move(done));
}

}  // namespace sextant::frontend
