// HranaHandler: libSQL's protocol over HTTP, versions 2 and 3 in JSON, on SQL sessions.
//
//   GET /health /v2 /v3    POST /v2/pipeline /v3/pipeline /v3/cursor
#pragma once

#include <memory>
#include <string>

#include "frontend/http/hrana_call.h"
#include "frontend/http/http_server.h"
#include "sql/session/session_registry.h"

namespace sextant::frontend {

class HranaHandler final : public HttpHandler {
 public:
  // `sessions` and `authenticator` outlive it; where that is null, everybody may do everything.
  // `base_url`: see HttpFlags. A stream ends when nobody has asked on it for `idle_limit`.
  explicit HranaHandler(sql::SessionRegistry* sessions,
                        auth::Authenticator* authenticator = nullptr, std::string base_url = "",
                        absl::Duration idle_limit = absl::Minutes(1));

  void Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) override;
  void EverySecond() override { streams_.idle.Expire(run::Now()); }
  size_t idle_streams() const { return streams_.idle.size(); }

 private:
  struct Post;

  void HandlePost(HttpRequest request, const std::shared_ptr<HttpAnswer>& answer, bool is_cursor);
  void Run(Post post);
  // The stream of `baton`, or a new one.
  absl::StatusOr<std::unique_ptr<OpenStream>> FindStream(const std::string& baton,
                                                         std::string client, auth::Login login);

  sql::SessionRegistry& sessions_;
  auth::Authenticator* const authenticator_;
  HranaStreams streams_;
};

}  // namespace sextant::frontend
