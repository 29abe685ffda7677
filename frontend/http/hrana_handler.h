// HranaHandler: libSQL's protocol over HTTP, versions 2 and 3 in JSON, on SQL sessions.
//
//   GET /health /v2 /v3    POST /v2/pipeline /v3/pipeline /v3/cursor
#pragma once

#include <memory>

#include "common/sql/session_registry.h"
#include "frontend/http/hrana_call.h"
#include "frontend/http/http_server.h"

namespace sextant::frontend {

class HranaHandler final : public HttpHandler {
 public:
  // `sessions` and `authenticator` outlive it; where that is null, everybody may do everything. A
  // stream ends when nobody has asked on it for `idle_limit`.
  explicit HranaHandler(sql::SessionRegistry* sessions,
                        auth::Authenticator* authenticator = nullptr,
                        absl::Duration idle_limit = absl::Minutes(1));

  void Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) override;
  void EverySecond() override { streams_.Expire(run::Now()); }
  size_t idle_streams() const { return streams_.size(); }

 private:
  void HandlePost(HttpRequest request, const std::shared_ptr<HttpAnswer>& answer, bool is_cursor);
  // The stream of `baton`, or a new one.
  absl::StatusOr<std::unique_ptr<OpenStream>> FindStream(const std::string& baton,
                                                         std::string client, auth::Login login);

  sql::SessionRegistry& sessions_;
  auth::Authenticator* const authenticator_;
  IdleStreams streams_;
};

}  // namespace sextant::frontend
