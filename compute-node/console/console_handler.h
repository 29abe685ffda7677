// ConsoleHandler: a page that shows the cluster, and the JSON behind it, on the HTTP server.
//
//   GET / /console /console/FILE /console/access /console/status    POST /console/promote
//
// Other web pages get nothing: no answer allows another origin, the page may load nothing from
// elsewhere, and changes take a header that no other page can send. Where no login is needed, a
// name that somebody else could have pointed at this host is refused as well.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/auth/authenticator.h"
#include "compute-node/console/console_node.h"
#include "frontend/http/http_server.h"

namespace sextant::frontend {

struct ConsoleOptions {
  std::string node;  // this one's name, for people
  // The names and addresses of the cluster's hosts now. Called on any thread.
  std::function<std::vector<std::string>()> hosts;
  bool has_tls = false;
};

class ConsoleHandler final : public HttpHandler {
 public:
  // All outlive it. `others` gets all other paths. `authenticator`: null: everybody may see all.
  ConsoleHandler(ConsoleNode* node, HttpHandler* others, auth::Authenticator* authenticator,
                 ConsoleOptions options);

  void Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) override;
  void EverySecond() override { others_.EverySecond(); }

 private:
  bool NeedsLogin() const { return authenticator_ != nullptr && authenticator_->IsLoginRequired(); }
  static bool IsOwnPage(const HttpRequest& request);
  bool IsOwnHost(const std::string& host) const;
  // `host`: as the browser knows this one.
  void SendFile(const std::string& name, const std::string& host, HttpAnswer& answer) const;
  void TellAccess(const HttpRequest& request, HttpAnswer& answer);
  void TellStatus(HttpRequest request, const std::shared_ptr<HttpAnswer>& answer);
  void Promote(HttpRequest request, const std::shared_ptr<HttpAnswer>& answer);

  ConsoleNode& node_;
  HttpHandler& others_;
  auth::Authenticator* const authenticator_;
  const ConsoleOptions options_;
};

}  // namespace sextant::frontend
