// HealthHandler: the checks by which a balancer, a DNS service or Kubernetes tells a node that
// takes writes from one that serves reads. They need no login.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "frontend/http/http_server.h"

namespace sextant::frontend {

// Each returns why the check fails, in words that anybody may read. They must not block.
struct HealthChecks {
  std::function<absl::Status()> logins;  // whether it can check them; every path depends on it
  std::function<absl::Status()> writer;  // /health/writer
  std::function<absl::Status()> reader;  // /health/reader
};

class HealthHandler final : public HttpHandler {
 public:
  // `others` gets all other requests, and /health while logins can be checked. It outlives this.
  HealthHandler(HealthChecks checks, HttpHandler* others)
      : checks_(std::move(checks)), others_(*others) {}

  void Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) override;
  void EverySecond() override { others_.EverySecond(); }

 private:
  const HealthChecks checks_;
  HttpHandler& others_;
};

}  // namespace sextant::frontend
