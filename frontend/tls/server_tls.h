// ServerTls: the certificate that doors show their clients, read anew when its files change.
//
// Clients show none: they log in as users. Thread-safe.
#pragma once

#include <boost/asio/ssl/context.hpp>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/run/read_anew.h"

namespace sextant::frontend {

class ServerTls {
 public:
  // PEM files; one may hold both. INVALID_ARGUMENT: they cannot be used.
  static absl::StatusOr<std::unique_ptr<ServerTls>> Make(const std::string& cert,
                                                         const std::string& key);

  // For the next connection. While changed files cannot be used, the certificate before them is.
  std::shared_ptr<boost::asio::ssl::context> context() { return contexts_->Newest(); }

 private:
  using Contexts = run::ReadAnew<std::shared_ptr<boost::asio::ssl::context>>;
  explicit ServerTls(std::unique_ptr<Contexts> contexts) : contexts_(std::move(contexts)) {}

  const std::unique_ptr<Contexts> contexts_;
};

}  // namespace sextant::frontend
