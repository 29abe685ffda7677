// See listeners_tls.h.
#include "frontend/listeners_tls.h"
#include "common/args/command.h"

namespace sextant::frontend {

void AddListenerTlsFlags(args::Command* app, ListenerTls* tls) {
  args::Option* const cert =
      app->add_option("--frontend-tls-cert", tls->cert,
                      "PEM file of the certificate that HTTP and MySQL clients are shown, from any "
                      "authority. It is reloaded when it changes. [the file of --tls-cert]")
          ->type_name("FILE");
  app->add_option("--frontend-tls-key", tls->key,
                  "PEM file of its private key. [the file of --frontend-tls-cert]")
      ->type_name("FILE")
      ->needs(cert);
  app->add_option("--frontend-plaintext", tls->plaintext,
                  "Protocols that are served without TLS although the node has a certificate, "
                  "such as behind a balancer that terminates TLS.")
      ->type_name("PROTOCOL,...")
      ->delimiter(',')
      ->check(args::IsMember({kHttpProtocol, kMysqlProtocol}));
}

}  // namespace sextant::frontend
