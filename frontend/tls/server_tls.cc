// See server_tls.h.
#include "frontend/tls/server_tls.h"

#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::frontend {

namespace ssl = boost::asio::ssl;

namespace {

absl::StatusOr<std::shared_ptr<ssl::context>> Read(const std::string& cert,
                                                   const std::string& key) {
  auto context = std::make_shared<ssl::context>(ssl::context::tls_server);
  boost::system::error_code error;
  context->set_options(
      ssl::context::default_workarounds | ssl::context::no_tlsv1 | ssl::context::no_tlsv1_1, error);
  if (!error) context->use_certificate_chain_file(cert, error);
  if (!error) context->use_private_key_file(key, ssl::context::pem, error);
  if (!error) return context;
  return absl::InvalidArgumentError(
      Text("cannot use the certificate ", cert, " with the key ", key, ": ", error.message()));
}

}  // namespace

absl::StatusOr<std::unique_ptr<ServerTls>> ServerTls::Make(const std::string& cert,
                                                           const std::string& key) {
  ASSIGN_OR_RETURN(std::unique_ptr<Contexts> contexts,
                   Contexts::Begin({cert, key}, [cert, key] { return Read(cert, key); }));
  return std::unique_ptr<ServerTls>(new ServerTls(std::move(contexts)));
}

}  // namespace sextant::frontend
