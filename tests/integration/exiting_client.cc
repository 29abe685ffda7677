// A program that links the client library and exits while the library's threads are at work.
//
//   exiting_client ENDPOINT CA CERTIFICATE destroyed|alive|late
//
// With `late`, the last exit handler opens new connections, as a thread could at that moment.
#include <openssl/ssl.h>

#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <string_view>

#include "client/access.h"
#include "client/session.h"
#include "client/volume.h"

namespace {

namespace client = sextant::client;

const char* late_endpoint = nullptr;

void Must(const absl::Status& status) {
  if (status.ok()) return;
  std::cerr << status << "\n";
  std::_Exit(1);
}

// It has a session on a channel, and a hold whose thread waits in a call of gRPC.
struct Connections {
  explicit Connections(const std::string& endpoint) : cluster({endpoint}), volume({endpoint}) {
    auto held = volume.Hold();
    Must(held.status());
    point = *std::move(held);
    Must(session->Execute("SELECT 1").status());
    std::cout << "connected" << std::endl;
  }

  client::Client cluster;
  client::Volume volume;
  std::unique_ptr<client::Session> session = cluster.NewSession();
  std::unique_ptr<client::ReadPoint> point;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) return 2;
  const std::string_view mode = argv[4];
  late_endpoint = argv[1];
  // The handler that is registered first runs last.
  if (mode == "late") std::atexit([] { const Connections late(late_endpoint); });
  OPENSSL_init_ssl(0, nullptr);  // a program may use OpenSSL before it calls the library
  Must(client::UseAccess({.tls_ca = argv[2], .tls_cert = argv[3]}));
  const Connections connections(argv[1]);
  if (mode != "destroyed") std::exit(0);  // which destroys no local object
  return 0;
}
